// A release that forgets to account for a name. It must be refused if the name has data, and write nothing.
import { expectMatch, expectTrue } from '../harness/match.js';
import { nameOf, retiredListOf, type Definition, type Release } from './definitions.js';
import type { Bound } from './history.js';
import type { Data } from './migration.js';
import { hasValue, idOf, type Stored } from './values.js';
import type { World } from './world.js';

function storedOf({ model }: World, { identity, definition }: Bound): Stored[] {
  if (definition.kind === 'event')
    return model.batches.flatMap(({ events }) =>
      events.flatMap((one) => (identity.ids.includes(one.type) ? one.data : [])),
    );
  const writes = model.batches.flatMap((batch) => batch.writes);
  return writes.flatMap(({ table, row }) => (identity.ids.includes(table) && row !== undefined ? row : []));
}

/** The paths of the names that `after` removes, and that have values. Both releases are compared by their tags. */
function removedWithData(before: Bound, after: Definition, objects: readonly Data[], path: Definition[]): string[] {
  return before.fields.flatMap((field) => {
    const values = objects.filter((one) => hasValue(one, field)).flatMap((one) => one[idOf(field)]) as Data[];
    const now = after.fields.find(({ tag }) => tag === field.definition.tag);
    if (now !== undefined) return removedWithData(field, now, values, [...path, now]);
    return values.length > 0 ? nameOf([...path, field.definition]) : [];
  });
}

/** The names with data that a release is the first to retire. */
function newlyRetired(world: World, release: Release): string[] {
  const paths = (world.preview(world.newest)?.fields ?? []).flatMap((owner) => {
    const values = storedOf(world, owner).map((one) => one.values);
    const now = release.root.fields.find(({ tag }) => tag === owner.definition.tag);
    if (now === undefined) return values.length > 0 ? owner.definition.name : [];
    return now.migrations.length >= owner.version ? [] : removedWithData(owner, now, values, [now]);
  });
  return paths.filter((path) => retiredListOf(release).includes(path));
}

/** Opens a new release without its newly retired names, as if it had removed them, or renamed them without an alias. */
export async function tryOmissions(world: World, release: Release): Promise<void> {
  const omitted = newlyRetired(world, release);
  const retired = retiredListOf(release).filter((name) => !omitted.includes(name));
  if (omitted.length === 0 || world.preview(release) === undefined) return;
  // The extra name keeps these definitions from being those of an earlier release, which would be a rollback.
  const refusal = await world.refusalOf(release, { retired: [...retired, 'a name that the log never had'] });
  world.trace.push(`release ${release.number} first omits ${omitted.join(', ')}`);
  expectMatch('a release that omits a name', refusal?.code, 'SchemaIncompatible');
  if (refusal!.reason !== 'NameUnaccounted') return;
  const isListed = (name: string) => refusal!.reasons!.some((one) => one.includes(` ${name} is stored`));
  expectTrue('a refusal lacks a name', omitted.every(isListed), refusal!.message);
  expectTrue('a refusal lists a retired name', !retired.some(isListed), refusal!.message);
  world.effects.push('refuse an omitted name');
}
