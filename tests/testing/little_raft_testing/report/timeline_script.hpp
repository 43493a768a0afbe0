// The script of a timeline: it shows the state at any step, and handles keys and highlights.
#pragma once

#include "little_raft.hpp"

namespace little_raft::testing::detail::timeline {

inline const char* script() {
    return R"(
'use strict';
(() => {
const all = (what, where = document) => [...where.querySelectorAll(what)];
const id = (name) => document.getElementById(name);
const rows = all('.row'), marks = all('.m'), run = id('run'), states = id('states');
const sections = [...id('steps').content.children];
if (!rows.length) return;
const first = +rows[0].id.slice(1), versions = {};
let now = 0;
sections.forEach((section, at) => all('[data-r]', section).forEach((node) => {
    (versions[node.dataset.r] ||= []).push([at, node]);
}));
const stepOf = (hash) => /^#s[0-9]+$/.test(hash) ? +hash.slice(2) - first : NaN;
function show(at, focus) {
    at = Math.max(0, Math.min(rows.length - 1, at));
    rows[now].classList.remove('now');
    rows[now].tabIndex = -1;
    now = at;
    rows[at].classList.add('now');
    rows[at].tabIndex = 0;
    if (focus) rows[at].focus({preventScroll: true});
    id('what').replaceWith(sections[at].querySelector('#what').cloneNode(true));
    for (const row in versions) {
        let shown = null;
        for (const version of versions[row]) if (version[0] <= at) shown = version;
        const copy = shown[1].cloneNode(true);
        if (shown[0] === at) copy.classList.add('fresh');
        for (const name of ['b', 'w']) if (copy.dataset[name]) states.style.setProperty('--' + name, copy.dataset[name]);
        const old = states.querySelector('[data-r="' + row + '"]');
        if (old) old.replaceWith(copy);
    }
    states.scrollLeft = states.scrollWidth;
    const step = String(at + first);
    marks.forEach((mark) => mark.classList.toggle('on', mark.dataset.s.split(' ').includes(step)));
    const box = rows[at].querySelector('rect'), y = +rows[at].dataset.y, height = +box.getAttribute('height');
    const names = id('names').offsetHeight;
    if (y < run.scrollTop) run.scrollTop = y;
    const low = y + height + names + 8 - run.clientHeight;
    if (low > run.scrollTop) run.scrollTop = low;
}
function tell(number, on) {
    marks.forEach((mark) => { if (mark.dataset.m === number) mark.classList.toggle('on', on); });
    const mark = marks.find((other) => other.dataset.m === number);
    id('message').textContent = mark ? mark.querySelector('title').textContent : '';
}
run.addEventListener('click', (event) => {
    const row = event.target.closest('.row'), mark = event.target.closest('.m');
    if (row) { event.preventDefault(); show(rows.indexOf(row), true); }
    if (mark) { show(+mark.dataset.s.split(' ')[1] - first, true); tell(mark.dataset.m, true); }
});
run.addEventListener('mouseover', (event) => {
    const mark = event.target.closest('.m');
    if (mark) id('message').textContent = mark.querySelector('title').textContent;
});
for (const [name, on] of [['mouseover', true], ['mouseout', false]]) {
    id('panel').addEventListener(name, (event) => {
        const item = event.target.closest('li[data-m]');
        if (item) { tell(item.dataset.m, on); if (!on) show(now, false); }
    });
}
document.addEventListener('keydown', (event) => {
    const by = {ArrowUp: -1, ArrowDown: 1, PageUp: -10, PageDown: 10, Home: -rows.length, End: rows.length}[event.key];
    if (by === undefined || event.ctrlKey || event.altKey || event.metaKey || event.target.closest('header,#panel')) return;
    event.preventDefault();
    show(now + by, true);
});
addEventListener('hashchange', () => { const at = stepOf(location.hash); if (at >= 0) show(at, true); });
rows.forEach((row) => { row.tabIndex = -1; });
id('keys').hidden = false;
const asked = stepOf(location.hash);
show(asked >= 0 ? asked : rows.length - 1, false);
})();
)";
}

}  // namespace little_raft::testing::detail::timeline
