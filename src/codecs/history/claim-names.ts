import { MemoirError } from '../../platform/errors.js';
import {
  findIdentity,
  hasName,
  numberedId,
  type Identity,
  type RootIdentity,
  type SchemaHistory,
} from './schema-history.js';

/** A name that a release defines, among its siblings. */
export interface Defined {
  readonly name: string;
  readonly aliases: readonly string[];
  /** The id that the name had when the same schema was last recorded. */
  readonly recordedId: string | undefined;
}

/** What a defined name means. */
export interface Claim<I extends Identity> {
  readonly identity: I;
  readonly id: string;
  /** The id behind an alias that another defined name has, so that it can only be copied. */
  copy?: string;
}

export interface Siblings<I extends Identity> {
  readonly history: SchemaHistory;
  /** What comes before their names in errors. */
  readonly prefix: string;
  /** Changed in place. */
  readonly all: I[];
  readonly create: (name: string) => I;
}

/**
 * Finds or creates the identity of each defined name, and applies the aliases. Two names get the same identity only if
 * they were recorded with different ones, which a later release has merged.
 *
 * @throws `SchemaIncompatible` if a name is given up and taken over at once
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
  const live = (): I[] => siblings.all.filter(({ dropped }) => dropped === undefined);
  const free = (name: string): I | undefined => live().findLast((one) => !claimed.has(one) && hasName(one, name));
  for (const { name, recordedId } of defined)
    if (recordedId !== undefined) claim(name, findIdentity(live(), recordedId), recordedId);
  // A present name goes before a former one, and that before an alias.
  for (const { name } of defined) if (free(name)?.name === name) claim(name, free(name));
  for (const { name } of defined) claim(name, free(name));
  for (const { name, aliases } of defined) for (const alias of aliases) claim(name, free(alias));
  for (const { name } of defined.filter((one) => !claims.has(one.name))) {
    siblings.all.push(siblings.create(name));
    claim(name, siblings.all.at(-1));
  }
  for (const { name, aliases } of defined) {
    const own = claims.get(name)!;
    for (const alias of aliases.filter((one) => !hasName(own.identity, one))) {
      const other = free(alias);
      const taken = live().findLast((one) => hasName(one, alias));
      const heir = defined.find((one) => one.name !== name && one.aliases.includes(name));
      // Only fields are copied.
      const hasEffect = other !== undefined || !isRoot(own.identity);
      if (heir && hasEffect && wereSiblings(own.identity, taken) && !isCopy(claims.get(heir.name)!.identity))
        throw chainError(siblings.prefix, [alias, name, heir.name]);
      if (other !== undefined) merge(other, own.identity, siblings);
      else if (taken !== undefined) own.copy ??= taken.ids[0]!;
      // Files that the history does not know may have it.
      else if (findIdentity(siblings.all, alias) === undefined) own.identity.ids.unshift(alias);
    }
  }
  return claims;
}

/** True if both were last defined by the same release. */
function wereSiblings(one: Identity, other: Identity | undefined): boolean {
  return one.last !== undefined && one.last === other?.last;
}

function isCopy({ defaults = [] }: Identity): boolean {
  return defaults.some(({ copy }) => copy !== undefined);
}

function chainError(prefix: string, names: readonly string[]): MemoirError {
  const [first, second, third] = names.map((name) => prefix + name);
  const reason = `${second} is renamed to ${third}, and ${first} to ${second}, at once`;
  const advice = `Rename ${second} in one release, and give ${first} a name that has not been used`;
  return new MemoirError('SchemaIncompatible', `${reason}, which would mix their data. ${advice}`, {
    reasons: [reason],
  });
}

/** The id of a name in an identity. If it has none, it gets one that no sibling has ever had. */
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

/** Makes an identity a part of another one. */
function merge<I extends Identity>(older: I, newer: I, { all, history }: Siblings<I>): void {
  all.splice(all.indexOf(older), 1);
  mergeInto(older, newer);
  history.merges++;
  history.needsIds = true;
}

function mergeInto(older: Identity, newer: Identity): void {
  const added = older.ids.filter((id) => !newer.ids.includes(id));
  // The values of a name that had been removed are stale.
  const wasRemoved = (newer.last ?? -1) < (older.last ?? -1);
  newer.ids = wasRemoved ? [...newer.ids, ...added] : [...added, ...newer.ids];
  if (wasRemoved) newer.last = older.last!;
  newer.version = Math.max(older.version, newer.version);
  if (older.defaults !== undefined) newer.defaults = onePerVersion(older.defaults, newer.defaults ?? []);
  for (const field of older.fields ?? []) {
    const fields = (newer.fields ??= []);
    const same = fields.find(({ ids }) => ids.some((id) => field.ids.includes(id)));
    if (same === undefined) fields.unshift(field);
    else mergeInto(field, same);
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
