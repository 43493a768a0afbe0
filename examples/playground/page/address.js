// Opens the link in the address, and keeps one run for each entry of the browser's history, so that Back and a reload return to it.
"use strict";

/**
 * If the visitor has blocked storage, runs are not kept.
 * @param {(storage: Storage) => string | null | void} use
 */
function withStorage(use) {
  try {
    return use(sessionStorage) || "";
  } catch (error) {
    return "";
  }
}

/**
 * Returns whether this is a new visit, with neither a link nor an earlier run.
 * @param {Player} player
 */
function connectAddress(player) {
  const {model} = player, beginning = model.link();
  let entry = "", opened = "";
  const save = () => withStorage(storage => storage.setItem(entry, model.link()));
  const open = () => {
    entry = history.state || `run ${Math.random()}`;
    history.replaceState(entry, "");
    const link = location.hash.slice(1), kept = withStorage(storage => storage.getItem(entry));
    player.jump(() => {
      const error = model.open(link || kept || beginning);
      if (error && link && kept) model.open(kept);
      showNotice(error && (link ? `${error} It was not opened.` : "This version of the page cannot restore your earlier run."));
      opened = model.link();
    });
    return !link && !kept;
  };
  // A link leaves the address as soon as it no longer describes what the page shows.
  player.onDraw = () => {
    if (location.hash && model.link() !== opened) history.replaceState(entry, "", location.href.split("#")[0]);
  };
  // A browser may discard a hidden tab without any further event.
  window.onpagehide = document.onvisibilitychange = save;
  window.onpopstate = () => {
    save();
    open();
  };
  return open();
}
