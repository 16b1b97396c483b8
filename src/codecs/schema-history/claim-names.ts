import { MemoirError } from '../../platform/errors.js';
import {
  findIdentity,
  findNamed,
  hasName,
  type Identity,
  numberedId,
  type RootIdentity,
  type SchemaHistory,
} from './schema-history.js';

/** The name of a table, event type or field that a release defines. */
export interface Defined {
  readonly name: string;
  readonly aliases: readonly string[];
  /** True if the release drops the table, event type or field that had this name before. */
  readonly isDropped: boolean;
  /** The id that the name had when the same schema was last recorded. */
  readonly recordedId: string | undefined;
}

/** The identity and id that a defined name resolves to. */
export interface Claim<I extends Identity> {
  readonly identity: I;
  readonly id: string;
  /** The id of the field to copy values from. Set if an alias names a field that is still defined. */
  copy?: string;
}

export interface Siblings<I extends Identity> {
  readonly history: SchemaHistory;
  /** The prefix of the siblings' names in error messages. */
  readonly prefix: string;
  /** The identities of all siblings. `claimNames` mutates this array. */
  readonly all: I[];
  readonly create: (name: string) => I;
}

/**
 * Finds or creates the identity of each defined name, and applies the aliases. Two names get the same identity only if
 * they were recorded with different ones, which a later release has merged.
 *
 * @throws `SchemaIncompatible` for a merge or a swap that cannot be applied
 */
export function claimNames<I extends Identity>(
  siblings: Siblings<I>,
  defined: readonly Defined[],
): ReadonlyMap<string, Claim<I>> {
  const claims = new Map<string, Claim<I>>();
  const claimed = new Set<I>();
  const claim = (name: string, identity: I | undefined, id?: string): void => {
    if (identity === undefined || claims.has(name)) return;
    claims.set(name, { identity, id: id ?? idFor(name, identity, siblings) });
    claimed.add(identity);
  };
  const { all } = siblings;
  const free = (name: string): I | undefined =>
    findNamed(
      all.filter((one) => !claimed.has(one)),
      name,
    );
  const isHandedOn = (name: string): boolean => defined.some((one) => one.name !== name && one.aliases.includes(name));
  const staying = defined.filter((one) => !(one.isDropped || isHandedOn(one.name)) || !takesOver(one, all));
  for (const { name, recordedId } of defined) {
    const recorded = recordedId === undefined ? undefined : findIdentity(all, recordedId);
    if (recorded?.dropped === undefined) claim(name, recorded, recordedId);
  }
  // Names are matched in this order: current names, former names, aliases.
  for (const { name } of staying) if (free(name)?.name === name) claim(name, free(name));
  for (const { name } of staying) claim(name, free(name));
  for (const { name, aliases } of defined) for (const alias of aliases) claim(name, free(alias));
  for (const { name } of defined.filter((one) => !claims.has(one.name))) {
    all.push(siblings.create(name));
    claim(name, all.at(-1));
  }
  for (const one of defined) {
    const own = claims.get(one.name)!;
    // Do not merge a field whose name passes to another field: older memoir versions may have stored both under it.
    const mayMerge = isRoot(own.identity) || !isHandedOn(one.name) || !staying.includes(one);
    for (const alias of one.aliases.filter((name) => !hasName(own.identity, name))) {
      const other = free(alias);
      const taken = findNamed(all, alias);
      if (other !== undefined && mayMerge) {
        mergeIdentities(other, own.identity, siblings.history, siblings.prefix);
        all.splice(all.indexOf(other), 1);
      } else if (taken !== undefined) {
        if (!staying.includes(one)) throw swapError(siblings.prefix, one.name, alias);
        own.copy ??= taken.ids[0]!;
      } else if (findIdentity(all, alias) === undefined) {
        // Record the alias as an id, because files that are missing from the history may use that name.
        own.identity.ids.unshift(alias);
      }
    }
  }
  return claims;
}

/** True if the release reassigns an existing name to the identity that one of its aliases refers to. */
function takesOver({ name, aliases }: Defined, all: readonly Identity[]): boolean {
  const holder = findNamed(all, name);
  if (holder?.last === undefined || isCopy(holder)) return false;
  return aliases.some((alias) => !hasName(holder, alias) && (findNamed(all, alias)?.last ?? -1) >= holder.last!);
}

/** True if a field is recorded as a copy of another, as happens if a log's first release has swapped names. */
function isCopy({ defaults = [] }: Identity): boolean {
  return defaults.some(({ copy }) => copy !== undefined);
}

/** The error for a name swap that leaves the schema unchanged, so that old and new rows cannot be told apart. */
function swapError(prefix: string, name: string, alias: string): MemoirError {
  const reason = `${prefix}${name} and ${prefix}${alias} cannot swap names in a release that changes nothing else`;
  return new MemoirError('SchemaIncompatible', `${reason}. Use \`migrate\``, { reasons: [reason] });
}

/** Returns the identity's id for `name`. If there is none, adds an id that no sibling has ever used. */
function idFor<I extends Identity>(name: string, identity: I, { all, history }: Siblings<I>): string {
  let id = identity.ids.find((one) => hasName({ ...identity, ids: [one] }, name));
  if (id === undefined) {
    id = name;
    for (let use = 2; findIdentity(all, id) !== undefined; use++) id = numberedId(name, use);
    identity.ids.push(id);
  }
  if (id !== name || (identity.name !== name && identity.version > 0)) history.needsIds = true;
  return id;
}

/**
 * Merges the identity `older` into `newer`.
 *
 * @param prefix the prefix of their names in error messages
 * @throws `SchemaIncompatible` if their stored data need different conversions
 */
function mergeIdentities(older: Identity, newer: Identity, history: SchemaHistory, prefix: string): void {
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

function isRoot(identity: Identity): identity is RootIdentity {
  return 'versions' in identity;
}

function onePerVersion<A extends { readonly version: number }>(older: readonly A[], newer: readonly A[]): A[] {
  return [...older.filter(({ version }) => !newer.some((one) => one.version === version)), ...newer];
}
