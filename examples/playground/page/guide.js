// The box at the top, which says what is going on and offers the next step.
"use strict";

/** @param {Player} player @returns {{title: string, text: string, choices: Choice[]}} */
function guideFor(player) {
  const {view, model} = player, {scenarios, bugs} = model.catalog;
  const scenario = scenarios[view.scenario], bug = bugs[view.bug - 1];
  /** @param {string} label @param {number} number @param {number} planted @returns {Choice} */
  const start = (label, number, planted) => ({label, primary: true, run: () => player.start(number, view.founders, planted)});

  if (view.failure) {
    const {law, detail, replica} = view.failure;
    return {
      title: `${law.name} is broken.`,
      text: `Seen at ${nameOf(replica)}: ${detail}. ${bug ? bug.consequence : "No bug is planted: please report this, with the link."}`,
      choices: bug ? [{label: "Same steps without the bug", primary: true, run: () => player.plant(0)}] : [],
    };
  }
  if (view.atLimit) {
    const text = "This run has reached the page's limit of time or of actions. Step back, or start again.";
    return {title: "The end.", text, choices: [start("Start again", view.scenario, view.bug)]};
  }
  if (view.caption) {
    const {number, count, text} = view.caption, title = `${scenario.name}, ${number} of ${count}.`;
    const run = () => player.setPlaying(!player.playing);
    if (number < count) return {title, text, choices: [{label: player.playing ? "Pause" : "Continue", primary: true, run}]};
    return {title, text, choices: [start(scenario.bug ? "Replay with a bug" : "Replay", view.scenario, scenario.bug)]};
  }
  if (bug) {
    const showing = scenarios.findIndex(each => each.bug === view.bug);
    const text = `${bug.consequence} Try to break an invariant.`;
    return {title: "A bug is planted.", text, choices: [start("Show me how", showing, view.bug)]};
  }
  return {
    title: "Your turn.",
    text: "The replicas elect a leader and agree on one number, x. Write to it, then select a replica, a link or a message and make it fail.",
    choices: [],
  };
}

/** @param {Player} player */
function drawGuide(player) {
  const {title, text, choices} = guideFor(player);
  const broken = player.view.failure !== null;
  byId("guide").classList.toggle("broken", broken);
  if (hasChanged(byId("guide"), broken) && broken) byId("guide").scrollIntoView({block: "nearest"});
  setText(byId("guide-title"), title);
  setText(byId("guide-text"), text);
  setButtons(byId("guide-buttons"), choices);
}
