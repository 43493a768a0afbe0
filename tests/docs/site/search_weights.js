
// search_index.py appends this to the theme's search worker.
/* global lunr */
{
  const {add} = lunr.Builder.prototype, {search} = lunr.Index.prototype;
  const qualifiedNames = new Map();

  // Debian's version of the theme ignores an entry's `boost`.
  lunr.Builder.prototype.add = function (entry) {
    const [name] = entry.title.toLowerCase().match(/\w+::\w+$/) || [];
    qualifiedNames.set(entry.location, name);
    add.call(this, entry, {boost: entry.boost});
  };

  // The member that a query names exactly comes first, even if the guide has many headings with its words, as for `Replica::start`.
  // theme/site.js turns that query into "Replica start start start start", and the theme appends the wildcard.
  lunr.Index.prototype.search = function (query) {
    const [, scope, name] = query.toLowerCase().match(/(\w+) (\w+)(?: \2){3}\*$/) || [];
    const isNamed = result => name && qualifiedNames.get(result.ref) === `${scope}::${name}`;
    return search.call(this, query).map(result => isNamed(result) ? {...result, score: result.score * 100} : result);
  };
}
