// What can be done to the cluster, and to the selected replica, link or message.
"use strict";

/** @typedef {(label: string, action: Action, target: number, possible?: boolean) => Choice} Offer */

/** @param {Replica} replica @param {number} i @param {Offer} offer */
function inspectReplica(replica, i, offer) {
  const down = replica.role === "down";
  const vote = replica.vote === null ? "has not voted" : `voted for ${replica.vote === i ? "itself" : nameOf(replica.vote)}`;
  const state = down ? `${nameOf(i)} is down. Its disk says that it` : nameOf(i);
  return {
    text: `${state} ${vote} in term ${replica.term}.${replica.changing ? " A request to change its membership is open." : ""}`,
    choices: [
      down ? offer("Restart", Do.restart, i) : offer("Crash", Do.crash, i),
      offer("Isolate", Do.isolate, i),
      offer(replica.slow ? "Speed up" : "Slow down", Do.toggleSlow, i),
      offer("Time out", Do.timeOut, i, !down && replica.role !== "leader"),
      offer("Write here", Do.write, i, !down),
      offer("Read here", Do.read, i, !down),
      offer(replica.member ? "Remove" : "Add", Do.toggleMember, i),
    ],
  };
}

/** @param {View} view @param {string} key @param {Offer} offer @returns {{text: string, choices: Choice[]} | undefined} */
function inspect(view, key, offer) {
  const [kind, number] = key.split(" "), id = Number(number);
  if (kind === "replica") return view.replicas[id] && inspectReplica(view.replicas[id], id, offer);
  if (kind === "link") {
    const link = linksOf(view).find(each => each.id === id);
    return link && {
      text: link.cut ? "Messages on this link are lost, in both directions." : "This link carries messages in both directions.",
      choices: [offer(link.cut ? "Repair" : "Cut", Do.toggleLink, id)],
    };
  }
  const message = view.messages.find(each => each.id === id);
  return message && {
    text: `${message.text} (${message.source})`,
    choices: [offer("Drop", Do.drop, id), offer("Duplicate", Do.duplicate, id), offer("Delay", Do.delay, id)],
  };
}

/** @param {string} id @param {string[][]} options Each is a key and a label. */
function setOptions(id, options) {
  redraw(byId(id), options, () => options.map(([key, label]) => new Option(label, key)));
}

/**
 * Returns the key that is selected now, which is empty if its object is gone.
 * @param {View} view @param {string} wanted @param {boolean} paused @param {Offer} offer
 */
function drawInspector(view, wanted, paused, offer) {
  const found = inspect(view, wanted, offer), key = found ? wanted : "";
  const {text, choices} = found || {text: "Select a replica, a link or a message, in the picture or in this list.", choices: []};
  const messages = view.messages.filter(({id}) => paused || key === `message ${id}`);
  setOptions("replica-options", view.replicas.map((_, i) => [`replica ${i}`, `Replica ${nameOf(i)}`]));
  setOptions("message-options", messages.map(m => [`message ${m.id}`, `${nameOf(m.from)} → ${nameOf(m.to)}: ${m.name}`]));
  setOptions("link-options", linksOf(view).map(({a, b, id}) => [`link ${id}`, `Link ${nameOf(a)} – ${nameOf(b)}`]));
  const list = elementOf("selection", HTMLSelectElement);
  if (list.value !== key) list.value = key;
  // The button that has the focus is about to go.
  if (!found && byId("actions").contains(document.activeElement)) byId("play").focus({preventScroll: true});
  setText(byId("selected"), text);
  setButtons(byId("actions"), choices);
  return key;
}

/** @param {View} view @param {Offer} offer */
function drawClients(view, offer) {
  const asked = view.leader === null ? Math.max(0, view.replicas.findIndex(({role}) => role !== "down")) : view.leader;
  const outsider = view.replicas.findIndex(({role, changing}) => role === "outside" && !changing);
  const newcomer = outsider < 0 ? view.replicas.length : outsider;
  setButtons(byId("clients"), [
    {...offer("Write", Do.write, asked), primary: !view.caption},
    offer("Read", Do.read, asked),
    offer("Add replica", Do.toggleMember, newcomer, newcomer < 7),
    offer("Repair links", Do.heal, 0, view.cut.length > 0),
  ]);
}
