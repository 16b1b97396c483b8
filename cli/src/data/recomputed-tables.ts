import type { Tables } from 'memoir';

import type { Definitions } from './definitions.js';

/** The tables whose past a store with these definitions folds again. The log may never have had them. */
export function recomputedTables(definitions: Definitions): Tables {
  const { projections = [] } = definitions;
  if (!isRecomputed(definitions)) return {};
  return Object.fromEntries(projections.flatMap(({ tables }) => Object.entries(tables)));
}

/** Sets the option only where it is needed, since an older copy of memoir would refuse it. */
export function withRecordedPast(definitions: Definitions): Definitions {
  return isRecomputed(definitions) ? { ...definitions, projectionPast: 'recorded' } : definitions;
}

function isRecomputed(definitions: Definitions): boolean {
  return definitions.projectionPast !== 'recorded';
}
