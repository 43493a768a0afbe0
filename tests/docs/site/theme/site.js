/* global mermaid */

// The theme calls this for each query. It splits words as the index does, because the search would reject `Replica::poll`.
// A flag stays one word, with the non-breaking hyphens that it has in the index.
window.__search = {
  transform: query => {
    // Other projects write these terms as two words, but the manual does not.
    query = query.replace(/\b(pre[- ]vote|check[- ]quorum|read[- ]index)\b/gi, term => term.replace(/[- ]/, ''));
    const words = (query.match(/\B--[a-z][\w-]*|\w+/gi) || []).map(word => word.replace(/-/g, '\u2011'));
    if (words.length === 0) return '';
    // Repeating a word raises its weight. In a qualified name, the member matters more than its class, which many headings name.
    if (query.includes('::')) return [...words, ...Array(3).fill(words.at(-1))].join(' ');
    // The theme treats the last word as a prefix, which bypasses a stemmer. Without its ending, "batched" also finds "batching".
    const last = words.pop().replace(/^([a-z]{5,}?)(ed|ing|s)$/i, '$1');
    return [...words, last, last].join(' '); // The exact word counts for more than the longer names that begin with it.
  },
};

// The heading of a result in the API reference leads to the member that is shown below it, rather than to the top of a long page.
document.addEventListener('DOMContentLoaded', () => {
  const results = document.querySelector('.md-search-result__list');
  new MutationObserver(() => {
    for (const member of results.querySelectorAll('li > a:first-child + a[href*="/reference/"]')) {
      member.previousElementSibling.href = member.href;
    }
  }).observe(results, {childList: true});
});

// Only pages with a diagram load Mermaid.
if (window.mermaid) mermaid.initialize({theme: 'neutral', flowchart: {nodeSpacing: 25, rankSpacing: 35}});

// site.css shows these headings on a phone.
document.addEventListener('DOMContentLoaded', () => {
  for (const cell of document.querySelectorAll('.md-content thead + tbody td')) {
    const heading = cell.closest('table').rows[0].cells[cell.cellIndex].textContent;
    if (heading) cell.dataset.heading = heading;
  }
});
