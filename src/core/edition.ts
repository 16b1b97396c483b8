// An edition is a set of defaults for named options. No other file depends on which edition is set, and a released
// edition never changes. See docs/adr/106-editions.md.

import { invalidDefinition, show } from '../platform/errors.js';

/**
 * The number of a set of safe defaults: 2027 or 2027.1. The type is not those literals, which TypeScript would widen
 * in an object of shared definitions.
 */
export type Edition = number;

const CORE_2027 = { freezeRows: true, undefinedInPatch: 'refuse', evenEmpty: true, erasures: 'handled' };

/** The defaults for `memoir/core`, for the stores of `memoir`, for `openNode`, for `serve` and for `connect`. */
const EDITION_2027 = {
  core: CORE_2027,
  store: {
    ...CORE_2027,
    requireRetain: true,
    requireEnvironment: true,
    requireDropList: true,
    requirePersonal: true,
    privateFolders: true,
  },
  node: {},
  serve: { requireAllow: true, hideInResults: true, reconnectMs: 60_000, defaultPast: false },
  client: { freezeRows: true, undefinedInPatch: 'refuse' },
};

const ROWS_2027_1 = { readOnlyDates: true, requireStableRows: true };

const EDITIONS = {
  2027: EDITION_2027,
  2027.1: {
    ...EDITION_2027,
    core: { ...EDITION_2027.core, ...ROWS_2027_1 },
    store: {
      ...EDITION_2027.store,
      ...ROWS_2027_1,
      requireFreshProjections: true,
      projectionPast: 'recomputed',
      hideErased: true,
      incrementalErasure: true,
      requireSubscriptionEnvironment: true,
    },
    node: { inactiveReads: 'refuse', onDivergence: 'stop' },
    client: { ...EDITION_2027.client, ...ROWS_2027_1 },
  },
};

/** The highest edition that this version of memoir knows. */
export function newestEdition(): Edition {
  return Math.max(...Object.keys(EDITIONS).map(Number));
}

/** The key of a property of stores. It comes from `Symbol.for`, since a server can belong to another copy of memoir. */
export const EDITION = Symbol.for('memoir.edition');

export function editionOf(store: object): Edition | undefined {
  return (store as { readonly [EDITION]?: Edition })[EDITION];
}

export function isEdition(value: unknown): value is keyof typeof EDITIONS {
  return typeof value === 'number' && value in EDITIONS;
}

/** Returns the options, with the edition's defaults for those that are undefined. @throws `DefinitionInvalid` */
export function withEdition<O extends object>(
  section: keyof (typeof EDITIONS)[keyof typeof EDITIONS],
  edition: unknown,
  options: O,
): O {
  if (edition === undefined) return options;
  if (!isEdition(edition))
    throw invalidDefinition(
      'edition',
      `must be ${Object.keys(EDITIONS).join(' or ')} or left out, got ${show(edition)}`,
    );
  const defaults = Object.entries(EDITIONS[edition][section]).filter(
    ([name]) => options[name as keyof O] === undefined,
  );
  return { ...options, ...Object.fromEntries(defaults) };
}
