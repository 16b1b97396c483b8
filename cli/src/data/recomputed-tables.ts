import type { Tables } from 'memoir';

import type { Definitions } from './definitions.js';

/** The tables whose past a store with these definitions folds again. The log may never have had them. */
export function recomputedTables({ projections = [], projectionPast }: Definitions): Tables {
  if (projectionPast === 'recorded') return {};
  return Object.fromEntries(projections.flatMap(({ tables }) => Object.entries(tables)));
}
