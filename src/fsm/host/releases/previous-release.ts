// `previous` describes stored entries, so it may be the whole options object of a program for memoir 0.12 or earlier.
// Its outcome rules come from the record of its activation, except for what no record has.

import type { AnyRelease } from '../node-types.js';

/** The options that only such a program has. */
const OLD_OPTIONS = [
  'edition',
  'updateCopy',
  'freezeRows',
  'readOnlyDates',
  'undefinedInPatch',
  'evenEmpty',
  'erasures',
  'hideErased',
  'incrementalErasure',
  'inactiveReads',
  'privateFolders',
  'requireStableRows',
  'requireFreshProjections',
  'requireRetain',
  'requireEnvironment',
  'requireSubscriptionEnvironment',
  'requireDropList',
  'requirePersonal',
];

/** Removes those options, and `drop: 'all'`, which a machine does by default. */
export function withoutOldOptions(previous: AnyRelease): AnyRelease {
  const isOld = (name: string, value: unknown): boolean =>
    OLD_OPTIONS.includes(name) || (name === 'drop' && value === 'all');
  return Object.fromEntries(Object.entries(previous).filter(([name, value]) => !isOld(name, value))) as AnyRelease;
}

/** The option `previous` of the release's machine, if the release has anything for it. */
export function unrecordedOptions(previous: object): { readonly previous?: object } {
  const { updateCopy, freezeRows } = previous as Readonly<Record<string, unknown>>;
  return updateCopy === undefined && freezeRows === undefined ? {} : { previous: { updateCopy, freezeRows } };
}
