
// `run` appends this to Doxygen's search.js, which knows only unqualified names, so that `Replica::poll` is found as well.
// The search box opens a frame with the results, and passes the query to it as `poll@Replica`.
/* global SearchBox:writable, SearchResults:writable, createResults:writable, searchData:writable */
/* global convertToId, indexSectionsWithContent */
{
  const [PlainBox, PlainResults, createPlainResults] = [SearchBox, SearchResults, createResults];
  const [name, scope] = unescape(location.search.slice(1)).toLowerCase().split('@');

  SearchBox = function (...settings) {
    const box = new PlainBox(...settings), {Search, DOMSearchField} = box;
    box.Search = () => {
      const query = box.DOMSearchField().value.replace(/<.*>|\(.*/g, '');
      const parts = query.split('::').map(part => part.trim()).filter(Boolean);
      box.DOMSearchField = () => ({value: parts.slice(-2).reverse().join('@')});
      indexSectionsWithContent[box.searchIndex] = {indexOf: () => 0}; // `run` has put all letters into the first list.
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
    // The scope of a class template may appear only in the name of its page, where `::` is `_1_1` and `_` is `__`.
    const isInScope = ([page, , qualified]) => qualified.toLowerCase().replace(/\(.*/, '').split('::').includes(scope) ||
      page.toLowerCase().replace(/__/g, '_').includes(`${scope}_1_1`);
    searchData = searchData.filter(([id]) => id.startsWith(convertToId(name)));
    const inScope = searchData.map(([id, [label, ...targets]]) => [id, [label, ...targets.filter(isInScope)]])
      .filter(([, [, target]]) => target);
    if (inScope.length > 0) searchData = inScope;
    createPlainResults();
  };
}
