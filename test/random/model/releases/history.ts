// The identities of tables, event types and fields, as the releases that have opened the log leave them.
import { versionOf, type Definition, type Migration, type Release } from './definitions.js';

export interface Identity {
  /** The first one is for new values. An event type has several after a merge. */
  readonly ids: string[];
  /** The identities inside this one, by each name that they have had. */
  readonly named: Map<string, Identity>;
  /** The names of each identity inside this one that was dropped. */
  readonly ended: string[][];
  /** The first default in each version of the table or event type. */
  readonly defaults: Map<number, { readonly value: unknown; readonly release: number }>;
  readonly steps: Step[];
  /** The release that has defined it first. Undefined if a release that was recorded earlier has brought it back. */
  readonly since: number | undefined;
  /** Its last recorded definition. */
  last?: Bound;
  /** True if a release has retired it. A name that was dropped before needs that to be dropped again. */
  isRetired?: boolean;
}

/** A definition with the identities that its names stand for. */
export interface Bound {
  readonly definition: Definition;
  readonly identity: Identity;
  readonly fields: readonly Bound[];
  readonly release: number;
  /** The version of the table or event type. */
  readonly version: number;
}

export interface Step {
  readonly migration: Migration;
  readonly before: Bound;
  readonly after: Bound;
}

export interface History {
  readonly root: Identity;
  /** What the names of each release stood for when it was recorded. */
  readonly recorded: Map<number, Bound>;
}

/** The rules do not say what a release finds in the log. The test does not open it then. */
export class Undecided extends Error {}

function newIdentity(id: string, since: number | undefined): Identity {
  return { ids: [id], named: new Map(), ended: [], defaults: new Map(), steps: [], since };
}

export const emptyHistory = (): History => ({ root: newIdentity('', 1), recorded: new Map() });

function identify(parent: Identity, definition: Definition, since: number | undefined): Identity {
  const names = [definition.name, ...definition.aliases];
  const [found, ...others] = new Set(names.flatMap((name) => parent.named.get(name) ?? []));
  if (others.length > 0 && !definition.isFixed) throw new Undecided('an alias joins two names that were dropped');
  const identity = found ?? newIdentity(`${definition.name}#${parent.ended.length}`, since);
  for (const other of others) identity.ids.push(...other.ids);
  for (const name of names) parent.named.set(name, identity);
  return identity;
}

function bind(definition: Definition, identity: Identity, release: number, version: number, isNew: boolean): Bound {
  if (definition.default !== undefined && !identity.defaults.has(version))
    identity.defaults.set(version, { value: definition.default, release });
  const fields = definition.fields.map((field) => {
    const inner = identify(identity, field, isNew ? release : undefined);
    return bind(field, inner, release, definition.kind === 'root' ? versionOf(field) : version, isNew);
  });
  if (new Set(fields.map((field) => field.identity)).size < fields.length)
    throw new Undecided('it defines two things that were merged');
  for (const names of identity.ended) {
    const successors = new Set(names.flatMap((name) => identity.named.get(name) ?? []));
    if (successors.size > 1) throw new Undecided('two names of one dropped thing are defined again');
  }
  return { definition, identity, fields, release, version };
}

function applyDrops({ definition, identity, fields }: Bound): void {
  for (const name of definition.drop) {
    const dropped = identity.named.get(name);
    if (dropped === undefined || fields.some((field) => field.identity === dropped)) continue;
    if (identity.ended.some((names) => names.includes(name)) && dropped.isRetired !== true)
      throw new Undecided('it is refused if a name that it drops for the second time has data');
    const names = [...identity.named.keys()].filter((one) => identity.named.get(one) === dropped);
    for (const one of names) identity.named.delete(one);
    identity.ended.push(names);
  }
  for (const { name } of [...definition.removed, ...definition.dropped]) {
    const retired = identity.named.get(name);
    if (retired !== undefined && !definition.fields.some((field) => field.name === name)) retired.isRetired = true;
  }
  fields.forEach(applyDrops);
}

function recordSteps(owner: Bound): void {
  const { definition, identity } = owner;
  const [migration, ...more] = definition.migrations.slice(identity.steps.length);
  if (migration !== undefined) {
    if (identity.last === undefined || more.length > 0) throw new Undecided('it has the steps of a dropped table');
    identity.steps.push({ migration, before: identity.last, after: owner });
  }
  identity.last = owner;
}

/** Whether something that `then` has defined was dropped or merged since. */
export function hasLost(then: Bound, parent: Identity): boolean {
  return then.fields.some((field) => {
    const present = parent.named.get(field.definition.name);
    return present === undefined || present.ids[0] !== field.identity.ids[0] || hasLost(field, present);
  });
}

/** Whether an optional field that `then` has defined has got a default since. */
export function hasNewDefault(then: Bound, parent: Identity): boolean {
  return then.fields.some((field) => {
    const present = parent.named.get(field.definition.name);
    if (present === undefined) return false;
    const isNew = present.defaults.has(field.version) && !field.identity.defaults.has(field.version);
    return (isNew && field.definition.isOptional) || hasNewDefault(field, present);
  });
}

/** Whether a later release has given an optional field a default, which its own writes get when they are read. */
export function lacksDefault({ definition, identity, fields, release, version }: Bound): boolean {
  return (
    (definition.isOptional && (identity.defaults.get(version)?.release ?? 0) > release) || fields.some(lacksDefault)
  );
}

/** A step is written for the fields that there were. Nothing says what it does with their successors. */
function checkSteps(first: Bound, now: Bound): void {
  for (const [i, owner] of now.fields.entries()) {
    const then = first.fields[i]!;
    const newest = owner.identity.steps.length + 1;
    const isNewOwner = then.identity !== owner.identity;
    const isUndecided = isNewOwner
      ? owner.version > 1 || newest > 1
      : owner.version < newest && hasLost(then, owner.identity);
    if (isUndecided) throw new Undecided('it defines a dropped name that migration steps read');
  }
}

/** The history after a release has opened the log for writing, and what its names stand for. */
export function afterOpening(before: History, release: Release): { history: History; bound: Bound } {
  const history = structuredClone(before);
  const first = history.recorded.get(release.number);
  const bound = bind(release.root, history.root, release.number, 1, first === undefined);
  if (first === undefined) {
    if (before.recorded.size === 1 && hasNewDefault(before.recorded.get(1)!, history.root))
      throw new Undecided('the files of the first release do not say whether it had this default');
    bound.fields.forEach(recordSteps);
    applyDrops(bound);
    history.recorded.set(release.number, bound);
  } else {
    checkSteps(first, bound);
  }
  return { history, bound };
}
