// Small helpers for building the page, and for leaving alone what has not changed.
"use strict";

/** @template {Element} T @param {string} id @param {new () => T} type @returns {T} */
function elementOf(id, type) {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`#${id} is missing`);
  return found;
}

/** @param {string} id */
function byId(id) { return elementOf(id, HTMLElement); }

/** @param {string} tag @param {string} className @param {(Node | string)[]} children */
function html(tag, className, ...children) {
  const element = document.createElement(tag);
  element.className = className;
  element.append(...children);
  return element;
}

/** @param {string} tag @param {Record<string, string | number>} attributes @param {(Node | string)[]} children */
function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children);
  return element;
}

/** @param {Element} element @param {string} text */
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** @type {WeakMap<Element, string>} */
const drawnFrom = new WeakMap();

/**
 * Whether `data` differs from the last call for this element.
 * @param {Element} element @param {unknown} data
 */
function hasChanged(element, data) {
  const before = drawnFrom.get(element), now = JSON.stringify(data);
  drawnFrom.set(element, now);
  return now !== before;
}

/**
 * Tells whether it rebuilt the children.
 * @param {Element} parent @param {unknown} data @param {() => Node[]} build
 */
function redraw(parent, data, build) {
  if (!hasChanged(parent, data)) return false;
  parent.replaceChildren(...build());
  return true;
}

/**
 * Buttons are reused, so that the keyboard's focus stays.
 * @param {Element} parent @param {Choice[]} choices
 */
function setButtons(parent, choices) {
  const buttons = [...parent.querySelectorAll("button")];
  for (const surplus of buttons.slice(choices.length)) surplus.remove();
  choices.forEach((choice, k) => {
    const button = buttons[k] || parent.appendChild(document.createElement("button"));
    setText(button, choice.label);
    button.classList.toggle("primary", Boolean(choice.primary));
    button.disabled = Boolean(choice.disabled);
    button.onclick = choice.run;
  });
}

/** @param {number} replica */
function nameOf(replica) { return `S${replica + 1}`; }

/**
 * The class that gives a term its colour.
 * @param {number} term
 */
function termClass(term) { return term === 0 ? "term-none" : `term-${term % 6}`; }

/** @param {number} time */
function seconds(time) { return `${(time / 1000).toFixed(3)} s`; }

/** @param {View} view */
function linksOf(view) {
  const ids = [...view.replicas.keys()];
  return ids.flatMap(a => ids.slice(a + 1).map(b => ({a, b, id: 10 * a + b, cut: view.cut.includes(10 * a + b)})));
}
