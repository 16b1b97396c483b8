import { DEPENDENCY_PREFIX } from '../../log/format/dependency-sequences.js';
import { ENVIRONMENT_PREFIX } from '../../log/system-catalog/environment.js';
import { isHashedSequence, RESERVED_PREFIX } from '../../log/system-catalog/sequences.js';
import { UPGRADE_FACT_PREFIX } from '../../log/system-catalog/upgrade-facts.js';

const VERSION_PREFIX = `${RESERVED_PREFIX}projection.`;

/**
 * The sequence whose value is the version of the folds that a projection's tables were made by. It is negative if
 * batches were written since by a program without the projection, or with another version of it.
 */
export function versionSequence(projection: string): string {
  return VERSION_PREFIX + projection;
}

/**
 * `since` is the offset of the last rebuild that outdated older states. `replaced` is the version of a rebuild that a
 * restore has taken back. `partial` is 1 after `skipBackfill`. `DependencyRecord` explains the others.
 */
const DEPENDENCY_KINDS = [
  'options',
  'migrations',
  'definitions',
  'conversions',
  'since',
  'replaced',
  'partial',
] as const;

export type DependencyKind = (typeof DEPENDENCY_KINDS)[number];

/** The sequence that records one kind of the dependencies that a projection's tables were made with. */
export function dependencySequence(projection: string, kind: DependencyKind): string {
  return `${DEPENDENCY_PREFIX}${kind}.${projection}`;
}

/** The offsets from which the tables of projections are valid, for those whose earlier states are not. */
export function rebuildsIn(sequences: ReadonlyMap<string, number>): readonly number[] {
  const prefix = dependencySequence('', 'since');
  return [...sequences].flatMap(([name, offset]) => (name.startsWith(prefix) ? offset : []));
}

/** The sequences with the version and the dependencies of a projection. */
export function projectionSequences(projection: string): readonly string[] {
  return [versionSequence(projection), ...DEPENDENCY_KINDS.map((kind) => dependencySequence(projection, kind))];
}

/** The projections whose tables are up to date, with their versions. */
export function currentProjections(sequences: ReadonlyMap<string, number>): readonly (readonly [string, number])[] {
  return [...sequences]
    .filter(([name, version]) => name.startsWith(VERSION_PREFIX) && version > 0)
    .map(([name, version]) => [name.slice(VERSION_PREFIX.length), version]);
}

/** The projections whose `versionSequence` is among these sequences. */
export function projectionsIn(sequences: readonly string[]): readonly string[] {
  return sequences.filter((name) => name.startsWith(VERSION_PREFIX)).map((name) => name.slice(VERSION_PREFIX.length));
}

/** Drops the versions and dependencies of all projections but these. */
export function withoutUnknownProjections(
  sequences: ReadonlyMap<string, number>,
  projections: readonly { readonly name: string }[],
): ReadonlyMap<string, number> {
  const known = new Set(projections.flatMap(({ name }) => projectionSequences(name)));
  const isOfProjection = (name: string): boolean =>
    name.startsWith(VERSION_PREFIX) ||
    !(isHashedSequence(name) || name.startsWith(UPGRADE_FACT_PREFIX) || name.startsWith(ENVIRONMENT_PREFIX));
  return new Map([...sequences].filter(([name]) => known.has(name) || !isOfProjection(name)));
}
