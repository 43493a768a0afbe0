// Draws replicas, links and messages. What can be selected has its key in data-key.
"use strict";

const REPLICA_RADIUS = 28;
const TIMEOUT_MAX = 1000;

/** @param {number} replica @param {number} count */
function placeOf(replica, count) {
  const angle = 2 * Math.PI * replica / count;
  const lowest = Math.cos(count % 2 * Math.PI / count);  // With an odd count, nobody is at the bottom.
  return {x: 210 + 162 * Math.sin(angle), y: 56 + 260 * (1 - Math.cos(angle)) / (1 + lowest)};
}

/** @param {View} view @param {string} selected */
function drawLinks(view, selected) {
  const count = view.replicas.length;
  const slow = view.replicas.map(replica => replica.slow);
  redraw(elementOf("links", SVGElement), [view.cut, slow, selected], () => linksOf(view).map(({a, b, id, cut}) => {
    const from = placeOf(a, count), to = placeOf(b, count), key = `link ${id}`;
    const d = `M${from.x} ${from.y}L${to.x} ${to.y}`;
    const cross = `M${(from.x + to.x) / 2 - 5} ${(from.y + to.y) / 2 - 5}l10 10m0 -10l-10 10`;
    const classes = ["link", cut ? "cut" : "", slow[a] || slow[b] ? "slow" : "", key === selected ? "selected" : ""];
    return svg("g", {"class": classes.join(" "), "data-key": key},
      svg("path", {class: "target", d}), svg("path", {class: "line", d}), svg("path", {class: "cross", d: cross}));
  }));
}

/** @param {Replica} replica @param {number} i @param {View} view @param {string} selected */
function replicaShape(replica, i, view, selected) {
  const {x, y} = placeOf(i, view.replicas.length), key = `replica ${i}`;
  const classes = ["replica", replica.role, termClass(replica.term), key === selected ? "selected" : ""];
  if (view.failure && view.failure.replica === i) classes.push("violator");
  const label = replica.role === "outside" ? "not a member" : replica.role;
  return svg("g", {"class": classes.join(" "), "data-key": key, "transform": `translate(${x} ${y})`},
    svg("circle", {class: "halo", r: REPLICA_RADIUS + 10}),
    svg("circle", {class: "timer", r: REPLICA_RADIUS + 5, pathLength: TIMEOUT_MAX, transform: "rotate(-90)"}),
    svg("circle", {class: "body", r: REPLICA_RADIUS}),
    svg("text", {class: "name", y: -1}, nameOf(i)),
    svg("text", {class: "term", y: 13}, `term ${replica.term}`),
    svg("text", {class: "role", y: y < 180 ? -REPLICA_RADIUS - 14 : REPLICA_RADIUS + 23}, label));
}

/** @param {View} view @param {string} selected @param {boolean} still */
function drawReplicas(view, selected, still) {
  const layer = elementOf("replicas", SVGElement);
  redraw(layer, [view.replicas.map(({role, term}) => [role, term]), view.failure, selected],
    () => view.replicas.map((replica, i) => replicaShape(replica, i, view, selected)));
  const grain = still ? TIMEOUT_MAX / 4 : 1;
  layer.querySelectorAll(".timer").forEach((ring, i) => {
    ring.setAttribute("stroke-dasharray", `${Math.ceil(view.replicas[i].timeout / grain) * grain} ${TIMEOUT_MAX}`);
  });
}

/**
 * Each direction has its own lane.
 * @param {Message} message @param {number} progress @param {number} count
 */
function placeOfMessage(message, progress, count) {
  const from = placeOf(message.from, count), to = placeOf(message.to, count);
  const length = Math.hypot(to.x - from.x, to.y - from.y), lane = 6, margin = REPLICA_RADIUS + 4;
  const dx = (to.x - from.x) / length, dy = (to.y - from.y) / length;
  const way = margin + progress * (length - 2 * margin);
  return `translate(${from.x + dx * way - dy * lane} ${from.y + dy * way + dx * lane}) rotate(${Math.atan2(dy, dx) * 180 / Math.PI})`;
}

/** @param {View} view @param {string} selected @param {number} time @param {boolean} still */
function drawMessages(view, selected, time, still) {
  const layer = elementOf("messages", SVGElement);
  redraw(layer, [view.messages.map(({id, kind}) => [id, kind]), selected], () => view.messages.map(message => {
    const key = `message ${message.id}`;
    return svg("g", {"class": `message ${message.kind} ${key === selected ? "selected" : ""}`, "data-key": key},
      svg("circle", {class: "halo", r: 14}), svg("path", {class: "body", d: "M9 0L2 6H-6V-6H2Z"}));
  }));
  view.messages.forEach((message, k) => {
    const progress = (Math.max(time, message.heldUntil) - message.left) / (message.arrival - message.left);
    const resting = 0.2 + message.id % 5 * 0.15;
    layer.children[k].setAttribute("transform", placeOfMessage(message, still ? resting : progress, view.replicas.length));
  });
}

/**
 * @param {View} view @param {string} selected
 * @param {number} time It may lie between two milliseconds.
 * @param {boolean} still For visitors who prefer reduced motion: nothing glides.
 */
function drawStage(view, selected, time, still) {
  drawLinks(view, selected);
  drawReplicas(view, selected, still);
  drawMessages(view, selected, time, still);
}
