
// `run` appends this to Doxygen's search.js, which knows only unqualified names, so that `Replica::poll` is found as well.
// The search box opens a frame with the results, and passes the query to it as `poll@Replica`.
/* global SearchBox:writable, SearchResults:writable, createResults:writable, searchData:writable */
{
  const [PlainBox, PlainResults, createPlainResults] = [SearchBox, SearchResults, createResults];
  const [name, scope] = unescape(location.search.slice(1)).toLowerCase().split('@');

  SearchBox = function (...settings) {
    const box = new PlainBox(...settings), {Search, DOMSearchField} = box;
    box.Search = () => {
      const query = box.DOMSearchField().value.replace(/<.*>|\(.*/g, '');
      const parts = query.split('::').map(part => part.trim()).filter(Boolean);
      box.DOMSearchField = () => ({value: parts.slice(-2).reverse().join('@')});
      Search.call(box);
      box.DOMSearchField = DOMSearchField;
      box.lastSearchValue = box.DOMSearchField().value;
    };
    return box;
  };

  SearchResults = function (...settings) {
    const results = new PlainResults(...settings), {Search} = results;
    results.Search = () => Search.call(results, name);
    return results;
  };

  // If nothing is in the scope, all matches of the name remain, because Doxygen lists no enumerator or inherited member under it.
  createResults = () => {
    const isInScope = ([, , qualified]) => qualified.toLowerCase().replace(/\(.*/, '').split('::').includes(scope);
    const inScope = searchData.map(([id, [label, ...targets]]) => [id, [label, ...targets.filter(isInScope)]])
      .filter(([, [label, target]]) => target && label.toLowerCase().startsWith(name));
    if (inScope.length > 0) searchData = inScope;
    createPlainResults();
  };
}
