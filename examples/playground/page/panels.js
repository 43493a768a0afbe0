// Draws the notice, the logs, the events and the invariants.
"use strict";

/** @param {string} text @param {string} link */
function showNotice(text, link = "") {
  const field = elementOf("link", HTMLInputElement);
  byId("notice").hidden = text === "";
  byId("notice").classList.toggle("broken", link === "");
  setText(byId("notice-text"), text);
  field.hidden = link === "";
  field.value = link;
}

/** @param {Replica["log"]} log @param {number} index */
function logCell(log, index) {
  if (index <= log.base) return html("td", "compacted", index === log.base ? "snapshot" : "");
  const entry = log.entries[index - log.base - 1];
  if (!entry) return html("td", "", html("div", "cell empty"));
  const cell = html("div", `cell ${entry.state} ${termClass(entry.term)}`, html("b", "", entry.label), `term ${entry.term}`);
  cell.title = {memory: "in memory", durable: "on disk", committed: "this replica knows that it is committed"}[entry.state];
  return html("td", "", cell);
}

/** @param {View} view */
function drawLogs(view) {
  const columnsMin = 12, columnsMax = 32, parent = byId("logs");
  const rows = view.replicas.map(({log, x, role}) => ({log, x, leads: role === "leader"}));
  const last = Math.max(...rows.map(({log}) => log.base + log.entries.length));
  const first = Math.max(1, last - columnsMax + 1, Math.min(...rows.map(({log}) => log.base)) - 1);
  const changed = redraw(parent, rows, () => {
    const indexes = Array.from({length: Math.max(columnsMin, last - first + 1)}, (_, k) => first + k);
    return [html("table", "",
      html("tr", "indexes", html("th", "", "index"), ...indexes.map(index => html("th", "", String(index)))),
      ...rows.map(({log, x, leads}, i) => html("tr", leads ? "leads" : "",
        html("th", "", html("b", "", nameOf(i)), x === null ? "down" : `x=${x}`), ...indexes.map(index => logCell(log, index)))))];
  });
  const newest = parent.querySelectorAll("th")[last - first + 1];
  if (changed) parent.scrollLeft = newest.offsetLeft + newest.offsetWidth - parent.clientWidth;
}

/**
 * Routine events change too fast to be read while time runs.
 * @param {View} view @param {boolean} paused
 */
function drawEvents(view, paused) {
  const details = paused ? view.details : [];
  /** @param {Line} line */
  const item = line => html("li", details.includes(line) ? "detail" : "",
    html("time", "", seconds(line.time)), html("span", "", `${line.text} `, html("cite", "", line.source)));
  const lines = [...details, ...view.events].sort((a, b) => a.time - b.time).reverse();
  redraw(byId("events"), [view.events, details], () => lines.map(item));
  setText(byId("latest"), lines.length > 0 ? lines[0].text : "");
}

/**
 * The kit's "[Raft Figure 3, 5.2]" as "Figure 3, §5.2".
 * @param {Law} law
 */
function sourceOf(law) {
  return law.source.replace(/\[Raft |[[\]]/g, "").replace("PhD", "thesis").replace(/\d+(\.\d+)+/g, "§$&");
}

/** @param {View} view @param {Law[]} listed */
function drawLaws(view, listed) {
  const others = {name: "All others", words: "The test kit's further rules on disks, memory, snapshots and members.", source: ""};
  const broken = view.failure && view.failure.law;
  const laws = [...listed, broken && !listed.some(law => law.name === broken.name) ? broken : others];
  redraw(byId("laws"), broken, () => laws.map(law => {
    const holds = !broken || broken.name !== law.name;
    return html("details", holds ? "holds" : "broken",
      html("summary", "", html("i", "", holds ? "✓" : "✗"), law.name, html("span", "count")),
      html("p", "", `${law.words} `, html("cite", "", sourceOf(law))));
  }));
  byId("laws").querySelectorAll(".count").forEach((count, k) => {
    setText(count, broken && broken.name === laws[k].name ? "broken" : String(view.checks[k]));
  });
}
