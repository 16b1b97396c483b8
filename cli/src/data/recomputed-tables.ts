import type { StoreOptions, Tables } from 'memoir';
import { withEdition } from 'memoir/internal';

import type { Definitions } from './definitions.js';

type WithRules = Definitions & Pick<StoreOptions<Tables>, 'edition' | 'projectionPast'>;

/** The tables whose past a store with these definitions folds again. The log may never have had them. */
export function recomputedTables(definitions: WithRules): Tables {
  const { projections = [] } = definitions;
  if (!isRecomputed(definitions)) return {};
  return Object.fromEntries(projections.flatMap(({ tables }) => Object.entries(tables)));
}

/** Sets the option only where it is needed, since an older copy of memoir would refuse it. */
export function withRecordedPast(definitions: WithRules): WithRules {
  return isRecomputed(definitions) ? { ...definitions, projectionPast: 'recorded' } : definitions;
}

function isRecomputed(definitions: WithRules): boolean {
  return withEdition('store', definitions.edition, definitions).projectionPast === 'recomputed';
}
