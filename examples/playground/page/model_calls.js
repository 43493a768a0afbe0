// The functions of model/exports.cpp, with types.
"use strict";

/** As `Do` in model/action.hpp. */
const Do = /** @type {const} */ ({
  write: "w", read: "r", crash: "x", restart: "u", timeOut: "t", isolate: "i", toggleSlow: "s", toggleMember: "m",
  toggleLink: "c", heal: "h", drop: "d", duplicate: "p", delay: "l",
});
/** @typedef {(typeof Do)[keyof typeof Do]} Action */

class Model {
  /** @param {Wasm} wasm */
  constructor(wasm) {
    this.wasm = wasm;
    /** @type {Catalog} */
    this.catalog = JSON.parse(this.call("catalog", "string"));
  }

  /** @param {string} name @param {"string" | "boolean" | null} result @param {(string | number)[]} values */
  call(name, result, ...values) {
    return this.wasm.ccall(`page_${name}`, result, values.map(value => typeof value), values);
  }

  /** @returns {View} */
  view() { return JSON.parse(this.call("view", "string")); }

  /** @returns {string} */
  link() { return this.call("link", "string"); }

  /** @param {string} link @returns {string} An error, or nothing. */
  open(link) {
    // Texts are passed on the stack, which a huge one would overflow.
    return this.call("open", "string", link.slice(0, this.catalog.linkBytesMax + 1));
  }

  /** @param {number} scenario @param {number} founders @param {number} bug */
  start(scenario, founders, bug) { this.call("start", null, scenario, founders, bug); }

  /** @param {number} bug */
  plant(bug) { this.call("plant", null, bug); }

  /** @param {Action} action @param {number} target */
  act(action, target) { this.call("act", null, action.charCodeAt(0), target); }

  /** @param {number} duration @returns {boolean} Whether it stopped at a caption. */
  play(duration) { return this.call("play", "boolean", duration); }

  forward() { this.call("forward", null); }

  back() { this.call("back", null); }

  /** @param {number} time */
  seek(time) { this.call("seek", null, time); }
}
