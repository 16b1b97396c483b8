import { relative } from 'node:path';

import type { DefaultTheme } from 'vitepress';

import { pagesFolder } from './paths.js';
import { searchedSections } from './search-index.js';

/** The options of the search. VitePress sends their functions to the browser as text, so these use no outer names. */
export function searchOptions(): DefaultTheme.LocalSearchOptions {
  const sections = searchedSections();
  return {
    _render: () => '',
    detailedView: true,
    miniSearch: {
      _splitIntoSections: (file) => sections.get(relative(pagesFolder, file).replaceAll('\\', '/')) ?? [],
      options: { processTerm: stemOf },
      searchOptions: {
        boost: { title: 4, titles: 1, text: 2 },
        boostDocument: weightOf,
        prefix: (term, at, terms) => term.length > 2 && at === terms.length - 1,
        fuzzy: (term) => (term.length > 5 ? 1 : false),
        weights: { prefix: 0.15, fuzzy: 0.1 },
      },
    },
  };
}

/** One form for "delete" and "deleting", and none for the words that every question has. Names stay whole. */
const stemOf = (term: string): string | undefined => {
  if (/[a-z][A-Z][a-z]/.test(term)) return term.toLowerCase();
  const synonyms = new Map([
    ['gdpr', 'erasure'],
    ['pagination', 'page'],
    ['postgres', 'postgresql'],
    ['ttl', 'expire'],
  ]);
  const word = synonyms.get(term.toLowerCase()) ?? term.toLowerCase();
  if (/^(?:an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|that|the|to|what|why)$/.test(word)) return undefined;
  return word.replace(/(?<=\w{2})ies$/, 'y').replace(/(?<=\w{4})(?:ing|ed|es|e)$|(?<=\w{2}[^s])s$/, '');
};

/** Ranks the manual above the reference and the history of the project, unless the term is a name in the API. */
const weightOf = (id: string, term: string, stored?: Record<string, unknown>): number => {
  const { title, titles } = stored as { title: string; titles: string[] };
  const name = title.replace(/\W+$/, '');
  const isTitle = name.toLowerCase().replace(/(?:ing|ed|es|e|s)$/, '') === term || name.toLowerCase() === term;
  const isOnStore = id.includes('/Store.html');
  if (isTitle && /[a-z][A-Z]/.test(name)) return isOnStore ? 3 : id.includes('/memoir/core/') ? 1 : 1.5;
  if (isTitle && isOnStore) return 0.8;
  if (/^\/(?:CHANGELOG|CONTRIBUTING|bench\/|raftd\/|src\/|test\/|docs\/design\/|reference\/)/.test(id)) return 0.3;
  if (id.includes('#row-')) return 0.5;
  if (/^\/(?:docs\/internals|cli)\//.test(id)) return 0.7;
  return titles.length === 0 ? 1.6 : 1;
};
