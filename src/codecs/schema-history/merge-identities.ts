import { MemoirError } from '../../platform/errors.js';
import type { Identity, RootIdentity, SchemaHistory } from './schema-history.js';

/**
 * Merges the identity `older` into `newer`.
 *
 * @param prefix the prefix of their names in error messages
 * @throws `SchemaIncompatible` if their stored data need different conversions
 */
export function mergeIdentities(older: Identity, newer: Identity, history: SchemaHistory, prefix: string): void {
  const conflict = haveOwnSteps(older, newer, history) ? 'their `migrate` steps' : conflictIn(older, newer);
  if (conflict !== undefined) {
    const reason = `${prefix}${older.name} cannot be merged into ${prefix}${newer.name}: they differ in ${conflict}`;
    const message = `${reason}. Leave out the alias. Keep both, or move the rows in an upgrade`;
    throw new MemoirError('SchemaIncompatible', message, { reasons: [reason] });
  }
  mergeInto(older, newer);
  history.merges++;
  history.needsIds = true;
}

/**
 * True if both identities were defined at the same time, and either has migration steps. Inferred releases do not
 * count, because their files also list tables that the writer stored without defining them.
 */
function haveOwnSteps(older: Identity, newer: Identity, { releases }: SchemaHistory): boolean {
  if (!isRoot(older) || !isRoot(newer)) return false;
  const last = Math.min(older.last ?? -1, newer.last ?? -1);
  const wereSideBySide = [older, newer].every(({ versions }) => versions.some(({ since }) => since <= last));
  return wereSideBySide && Math.max(older.version, newer.version) > 1 && releases[last]!.isInferred !== true;
}

function conflictIn(older: Identity, newer: Identity): string | undefined {
  for (const field of older.fields ?? []) {
    const same = counterpartOf(field, newer);
    if (same === undefined) continue;
    if ((field.dropped === undefined) !== (same.dropped === undefined)) return `the drop of ${field.name}`;
    const isDifferent = field.defaults?.some(({ version, value, copy }) =>
      same.defaults?.some((one) => one.version === version && (one.value !== value || one.copy !== copy)),
    );
    const conflict = isDifferent === true ? `the default of ${field.name}` : conflictIn(field, same);
    if (conflict !== undefined) return conflict;
  }
  return undefined;
}

function counterpartOf(field: Identity, { fields }: Identity): Identity | undefined {
  return fields?.find(({ ids }) => ids.some((id) => field.ids.includes(id)));
}

function mergeInto(older: Identity, newer: Identity): void {
  const added = older.ids.filter((id) => !newer.ids.includes(id));
  // If `newer` was removed before `older`, its stored values are stale, so the ids of `older` take precedence.
  const wasRemoved = (newer.last ?? -1) < (older.last ?? -1);
  newer.ids = wasRemoved ? [...newer.ids, ...added] : [...added, ...newer.ids];
  if (wasRemoved) newer.last = older.last!;
  newer.version = Math.max(older.version, newer.version);
  if (older.defaults !== undefined) newer.defaults = onePerVersion(older.defaults, newer.defaults ?? []);
  for (const field of older.fields ?? []) {
    const same = counterpartOf(field, newer);
    if (same === undefined) {
      newer.fields ??= [];
      newer.fields.unshift(field);
    } else mergeInto(field, same);
  }
  if (!isRoot(older) || !isRoot(newer)) return;
  newer.definitions = [...older.definitions, ...newer.definitions].sort((a, b) => a[1] - b[1]);
  newer.versions = onePerVersion(older.versions, newer.versions);
}

export function isRoot(identity: Identity): identity is RootIdentity {
  return 'versions' in identity;
}

function onePerVersion<A extends { readonly version: number }>(older: readonly A[], newer: readonly A[]): A[] {
  return [...older.filter(({ version }) => !newer.some((one) => one.version === version)), ...newer];
}
