/* global mermaid */

// The theme calls this for each query. It splits words as the index does, because the search would reject `Replica::poll`.
// A flag stays one word, with the non-breaking hyphens that it has in the index.
window.__search = {
  transform: query => (query.match(/\B--[a-z][\w-]*|\w+/gi) || []).join(' ').replace(/-/g, '\u2011'),
};

// Only pages with a diagram load Mermaid.
if (window.mermaid) mermaid.initialize({theme: 'neutral', flowchart: {nodeSpacing: 25, rankSpacing: 35}});

// site.css shows these headings on a phone.
document.addEventListener('DOMContentLoaded', () => {
  for (const cell of document.querySelectorAll('.md-content thead + tbody td')) {
    const heading = cell.closest('table').rows[0].cells[cell.cellIndex].textContent;
    if (heading) cell.dataset.heading = heading;
  }
});
