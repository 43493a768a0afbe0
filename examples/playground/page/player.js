// Lets simulated time run, and draws the page when something has changed.
"use strict";

class Player {
  /** @param {Model} model */
  constructor(model) {
    this.model = model;
    this.view = model.view();
    this.selected = "replica 0";
    this.playing = false;
    this.fraction = 0;  // Of a simulated millisecond, beyond view.time.
    this.lastFrame = 0;
    this.request = 0;
    this.reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
    this.onDraw = () => {};
  }

  /** @param {boolean} playing */
  setPlaying(playing) {
    this.playing = playing;
    this.lastFrame = performance.now();
    cancelAnimationFrame(this.request);
    this.draw();
    if (this.playing) this.request = requestAnimationFrame(now => this.frame(now));
  }

  /** @param {number} now */
  frame(now) {
    const elapsedMax = 100;  // A hidden tab does not catch up.
    this.advance(Math.min(Math.max(now - this.lastFrame, 0), elapsedMax));
    this.lastFrame = now;
    if (this.playing) this.request = requestAnimationFrame(next => this.frame(next));
  }

  /**
   * Time runs faster while there is no message to watch.
   * @param {number} elapsed In real milliseconds.
   */
  advance(elapsed) {
    const speed = Number(elementOf("speed", HTMLSelectElement).value) * (this.view.messages.length === 0 ? 4 : 1);
    const due = this.fraction + elapsed * speed;
    this.fraction = due % 1;
    if (this.model.play(Math.floor(due))) this.playing = false;
    this.draw();
  }

  /**
   * Pauses after a move in time.
   * @param {() => void} move
   */
  jump(move) {
    move();
    this.fraction = 0;
    this.setPlaying(false);
  }

  /** @param {number} scenario @param {number} founders @param {number} bug */
  start(scenario, founders, bug) {
    this.selected = "replica 0";
    this.jump(() => this.model.start(scenario, founders, bug));
    if (!this.view.caption && !this.reducedMotion.matches) this.setPlaying(true);
  }

  /** @param {number} bug */
  plant(bug) {
    this.model.plant(bug);
    this.setPlaying(this.playing || this.view.failure !== null);
  }

  /**
   * A message is selected to be looked at, so time stops.
   * @param {string} key
   */
  select(key) {
    this.selected = key;
    this.setPlaying(this.playing && !key.startsWith("message"));
  }

  draw() {
    const view = this.view = this.model.view(), ended = view.failure !== null || view.atLimit;
    if (ended) this.playing = false;
    /** @type {Offer} */
    const offer = (label, action, target, possible = true) => ({label, disabled: ended || !possible, run: () => {
      this.model.act(action, target);
      this.draw();
    }});
    drawLogs(view);
    drawClients(view, offer);
    this.selected = drawInspector(view, this.selected, !this.playing, offer);
    drawStage(view, this.selected, view.time + this.fraction, this.reducedMotion.matches);
    drawEvents(view, !this.playing);
    drawLaws(view, this.model.catalog.laws);
    drawGuide(this);
    this.drawControls();
    this.onDraw();
  }

  drawControls() {
    const view = this.view, slider = elementOf("time", HTMLInputElement);
    setText(byId("play"), this.playing ? "Pause" : "Play");
    setText(byId("clock"), seconds(view.time));
    slider.max = String(view.horizon);
    slider.value = String(view.time);
    // Only on a change, or an open list would lose what the visitor points at.
    if (!hasChanged(byId("scenarios"), [view.scenario, view.founders, view.bug])) return;
    [...byId("scenarios").children].forEach((button, k) => button.setAttribute("aria-pressed", String(k === view.scenario)));
    elementOf("founders", HTMLSelectElement).value = String(view.founders);
    elementOf("bug", HTMLSelectElement).value = String(view.bug);
    byId("bug").classList.toggle("planted", view.bug !== 0);
    document.body.classList.toggle("scenario", view.scenario !== 0);
  }
}
