// Projections, commands and `repeats` are no part of the schema history. So each writer's note carries on what a
// later release has to know about them.

import type { NotedProjection, WriterNote } from '../schema/writer-note.js';
import { identitiesNamed } from './drop-names.js';
import type { Definitions, FoldingProjection } from './release-recorder.js';
import type { Releases } from './releases.js';
import { rootIdOf } from './resolved-definition.js';
import { findIdentity, hasName, type Identity } from './schema-history.js';

/** Among the names of a release's `repeats`, this prefix marks the digest of its commands. */
export const COMMANDS_NOTE = 'memoir.commands:';

/** The note that a store writes: that of its own release, and what it carries on. */
export function writerNoteOf(releases: Releases): WriterNote | undefined {
  const { writer, tables, projections = [], repeats } = releases.own;
  const previous = releases.found.newest?.writer;
  const { ids } = releases.of();
  const idOf = ({ name }: Definitions['tables'][number]): string => rootIdOf(name, 'tables', ids);
  const defined = new Set(tables.map(idOf));
  const derived = [
    ...(previous?.derived ?? []).filter((id) => !defined.has(id)),
    ...tables.filter(({ isDerived }) => isDerived).map(idOf),
  ];
  const isRemoved = ([name]: readonly [string, ...unknown[]]): boolean => !projections.some((one) => one.name === name);
  const folds = [
    ...(previous?.folds ?? []).filter(isRemoved),
    ...projections.map((one) => {
      const own = Array.from(one.events.keys(), (type) => rootIdOf(type, 'events', ids));
      const newer = newerFoldedBy(releases, one).keys();
      // Rows that are kept still have the effect of the folds that the projection no longer has.
      const all = new Set([...own, ...(one.keepRows ? foldedBefore(releases, one) : []), ...newer]);
      return [one.name, one.version, [...all].sort()] as const;
    }),
  ];
  const builtWithout = [
    ...(previous?.builtWithout ?? []).filter(isRemoved),
    ...projections.map((one) => {
      const folded = retiredFieldsFoldedBy(releases, one);
      const own = Array.from(one.events.keys(), (type) => rootIdOf(type, 'events', ids));
      return [one.name, one.version, retiredFieldsOf(releases, own).filter((name) => !folded.includes(name))] as const;
    }),
  ].filter((one) => one[2].length > 0);
  const ownRepeats = repeats === undefined || hasSeenRepeats(releases) === true ? [] : [repeats];
  // An earlier release that could not have timers has recorded nothing. A rollback to it must not count as new.
  const earlier = previous?.repeats ?? (previous !== undefined && hasCommands(repeats) ? [[]] : []);
  const allRepeats = [...earlier, ...ownRepeats];
  return (
    writer && {
      ...writer,
      ...(releases.requiredIndexes && { required: releases.requiredIndexes }),
      ...(derived.length > 0 && { derived: derived.sort() }),
      ...(folds.length > 0 && { folds: folds.sort(([a], [b]) => (a < b ? -1 : 1)) }),
      ...(builtWithout.length > 0 && { builtWithout: builtWithout.sort(([a], [b]) => (a < b ? -1 : 1)) }),
      ...(projections.length > 0 && { projections: notedProjections(projections) }),
      ...(allRepeats.length > 0 && { repeats: allRepeats }),
    }
  );
}

/** Everything is sorted, so that the order of the definitions does not change the note. */
export function notedProjections(projections: readonly FoldingProjection[]): readonly NotedProjection[] {
  const noted = projections.map(({ name, tables, sources, events }) => ({
    name,
    tables: [...tables.keys()].sort(),
    sources: [...sources.keys()].sort(),
    events: [...events.keys()].sort(),
  }));
  return noted.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** True if a release with the same `repeats` and commands has opened the log. Undefined if the log does not say. */
export function hasSeenRepeats({ own, found }: Releases): boolean | undefined {
  const seen = found.newest?.writer?.repeats;
  if (own.events === undefined && ![own.repeats, ...(seen ?? [])].some(hasCommands)) return true;
  return seen?.some((one) => JSON.stringify(one) === JSON.stringify(own.repeats ?? []));
}

function hasCommands(repeats: readonly string[] | undefined): boolean {
  return repeats?.at(-1)?.startsWith(COMMANDS_NOTE) === true;
}

/** The names of the retired or dropped event types that the stored rows of a projection's version have folded. */
export function retiredFoldedBy(releases: Releases, projection: FoldingProjection): readonly string[] {
  const { retired = [] } = releases.own;
  const { history, release } = releases.of();
  return foldedBefore(releases, projection).flatMap((id) => {
    const type = findIdentity(history.events, id);
    // A release that defines the type is this one, by an alias, or one from which the program was rolled back.
    if (type === undefined || (type.last ?? -1) >= release) return [];
    return type.dropped !== undefined || retired.some((name) => hasName(type, name)) ? type.name : [];
  });
}

/** After a rollback: the event types that only a newer release defines, and folds in this projection, by their ids. */
export function newerFoldedBy(releases: Releases, { name }: FoldingProjection): ReadonlyMap<string, string> {
  const ids = releases.found.newest?.writer?.folds?.find((one) => one[0] === name)?.[2] ?? [];
  const newer = new Map<string, string>();
  for (const type of ids.flatMap((id) => findIdentity(releases.of().history.events, id) ?? []))
    if (type.dropped === undefined && releases.isNewer(type)) for (const id of type.ids) newer.set(id, type.name);
  return newer;
}

/** The retired fields of events that the stored rows of a projection's version can have folded. */
export function retiredFieldsFoldedBy(releases: Releases, projection: FoldingProjection): readonly string[] {
  const all = releases.found.newest?.writer?.builtWithout;
  const without = all?.find(([name, version]) => name === projection.name && version === projection.version)?.[2] ?? [];
  return retiredFieldsOf(releases, foldedBefore(releases, projection)).filter((name) => !without.includes(name));
}

/** The names in `retired` that are fields of the event types with these ids, sorted. */
function retiredFieldsOf(releases: Releases, ids: readonly string[]): readonly string[] {
  const { retired = [] } = releases.own;
  const { history, release } = releases.of();
  const events = ids.flatMap((id) => findIdentity(history.events, id) ?? []);
  const isRetiredField = (one: Identity): boolean =>
    !events.some((type) => type === one) && one.dropped === undefined && (one.last ?? -1) < release;
  return retired.filter((name) => identitiesNamed({ tables: [], events }, [name]).some(isRetiredField)).sort();
}

/** The ids of the event types that a projection has folded. If the log does not say, that can be any of its writer. */
function foldedBefore({ found: { newest } }: Releases, { name, version }: FoldingProjection): readonly string[] {
  const folds = newest?.writer?.folds;
  if (folds === undefined) return newest?.events?.map((one) => rootIdOf(one.name, 'events', newest.record?.ids)) ?? [];
  return folds.find((one) => one[0] === name && one[1] === version)?.[2] ?? [];
}
