// The warnings that a new release gets when it first opens the log.
import type { MemoirError } from '../../../src/entries/index.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import type { Definition, Release } from './definitions.js';
import type { Bound } from './history.js';

/** True if a type is another one, or only allows more. Names of its own, aliases and defaults do not count. */
function isSameOrWider(old: Definition, now: Definition): boolean {
  const widens = ['int number', 'enum text'].includes(`${old.kind} ${now.kind}`);
  const hasValues = old.kind === now.kind && old.values.every((value) => now.values.includes(value));
  return (
    (widens || hasValues) &&
    old.fields.every((field) => now.fields.some((one) => one.name === field.name && isSameOrWider(field, one))) &&
    now.fields.every((field) => field.isOptional || old.fields.some(({ name }) => name === field.name))
  );
}

/** What is removed, and not dropped, beside an addition of the same type or a wider one. */
function likelyRenames(before: Definition, after: Definition, prefix = ''): string[] {
  // The model's steps pass their row to a function, which may read any field.
  if (before.migrations.length < after.migrations.length) return [];
  const isSame = (old: Definition, now: Definition) => old.name === now.name || now.aliases.includes(old.name);
  const added = after.fields.filter((now) => !before.fields.some((old) => isSame(old, now)));
  return before.fields.flatMap((old) => {
    const now = after.fields.find((one) => isSame(old, one));
    if (now !== undefined) return likelyRenames(old, now, `${prefix}${now.name}.`);
    const hasTwin = added.some((one) => one.aliases.length === 0 && isSameOrWider(old, one));
    return hasTwin && !after.drop.includes(old.name) ? [prefix + old.name] : [];
  });
}

/** The fields whose default is not the first one. */
function changedDefaults({ fields }: Bound, prefix = ''): string[] {
  return fields.flatMap((field) => {
    const { definition, identity, version } = field;
    const first = identity.defaults.get(version)?.value;
    const differs = definition.default !== undefined && JSON.stringify(definition.default) !== JSON.stringify(first);
    return [...(differs ? [prefix + definition.name] : []), ...changedDefaults(field, `${prefix}${definition.name}.`)];
  });
}

/** The fields that the release before has had as removed. */
function restoredFields(before: Definition, after: Definition, prefix = ''): string[] {
  return after.fields.flatMap((now) => {
    const old = before.fields.find(({ tag }) => tag === now.tag);
    if (old !== undefined) return restoredFields(old, now, `${prefix}${now.name}.`);
    return before.removed.some(({ tag }) => tag === now.tag) ? [prefix + now.name] : [];
  });
}

export function checkWarnings(before: Release, after: Release, bound: Bound, warnings: readonly MemoirError[]): void {
  const pathsOf = (reason: string): string[] =>
    warnings
      .filter((one) => one.reason === reason)
      .map(({ table, event, path }) => [table ?? event, path ?? []].flat().join('.'));
  expectMatch(
    'the likely renames',
    pathsOf('LikelyRename').toSorted(),
    likelyRenames(before.root, after.root).toSorted(),
  );
  const suspicious = pathsOf('NameSuspicious');
  const defaults = changedDefaults(bound);
  const allowed = [...defaults, ...restoredFields(before.root, after.root)];
  expectTrue(
    'a changed default is not reported',
    defaults.every((one) => suspicious.includes(one)),
    defaults,
  );
  expectTrue(
    'a name is reported without cause',
    suspicious.every((one) => allowed.includes(one)),
    warnings.map(String),
  );
}
