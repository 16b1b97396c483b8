import {
  entriesUnder,
  valueIn,
  type AnySequences,
  type CatalogWriter,
  type SequenceEntry,
  type Sequences,
} from './sequences.js';

/** The value is the version of the folds that made the tables. It is negated once they have missed a batch. */
export const VERSION_PREFIX = 'memoir.projection.';

interface Versioned {
  readonly name: string;
  readonly version: number;
}

/** `missed`: a program without the projection, or with another version, has written a batch. */
export function projectionStatus(sequences: AnySequences, projection: string): 'current' | 'missed' | undefined {
  const version = valueIn(sequences, VERSION_PREFIX + projection);
  if (version === undefined) return undefined;
  return version < 0 ? 'missed' : 'current';
}

/** The version that made the tables, even if they have missed batches since. */
export function storedVersion(sequences: AnySequences, projection: string): number | undefined {
  const version = valueIn(sequences, VERSION_PREFIX + projection);
  return version === undefined ? undefined : Math.abs(version);
}

/** True if this version made the tables, and they have missed no batch. */
export function isCurrentIn(sequences: Sequences, { name, version }: Versioned): boolean {
  return sequences.get(VERSION_PREFIX + name) === version;
}

export function projectionsIn(sequences: AnySequences): readonly string[] {
  return entriesUnder(sequences, VERSION_PREFIX).map(([projection]) => projection);
}

export function currentProjections(sequences: AnySequences): readonly string[] {
  return projectionsIn(sequences).filter((name) => projectionStatus(sequences, name) === 'current');
}

export function versionEntry({ name, version }: Versioned): SequenceEntry {
  return [VERSION_PREFIX + name, version];
}

/** Records a version whose tables are yet to be built. */
export function missedEntry({ name, version }: Versioned): SequenceEntry {
  return [VERSION_PREFIX + name, -version];
}

export function forgetVersion(sequences: Map<string, number>, projection: string): void {
  sequences.delete(VERSION_PREFIX + projection);
}

/** Records that the stored tables of a projection miss the batch of a transaction. */
export function markMissed(tx: CatalogWriter, projection: string): void {
  const sequence = VERSION_PREFIX + projection;
  const version = tx.storedSequences.get(sequence) ?? 0;
  if (version > 0) tx.recordSequence(sequence, -version);
}

export const isProjectionVersion = (sequence: string): boolean => sequence.startsWith(VERSION_PREFIX);
