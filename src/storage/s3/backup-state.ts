// What a backup consists of. These types are stored as JSON: see "Backups in S3" in src/log/format/format.md.
import type { SetReleases } from '../file/backup/set-releases.js';
import type { BlobRef } from './blobs.js';

/** Consecutive batches with one schema. Both offsets are inclusive. */
export interface BatchRange extends BlobRef {
  readonly from: number;
  readonly to: number;
  /** The fingerprint of the batches' schema. */
  readonly schema: string;
}

export interface StoredSnapshot extends BlobRef {
  readonly offset: number;
  /** A checksum of the snapshot's schema and schema history. */
  readonly release: string;
  /** The generation that has uploaded it. Earlier ones do not use it. */
  readonly generation: number;
  readonly uploadedAt: number;
}

/** The part of a backup that one log has written, and what that log was like at its last round. */
export interface Generation {
  readonly number: number;
  readonly lineage: string;
  /** Grows with each erasure and deletion of history in that log. */
  readonly erasure: number;
  readonly head: number;
  /** Present for the data of a diverged node of memoir 0.13 or earlier: the first entry that differs. */
  readonly divergedAt?: number;
  /** The batch at the head, unless the log had removed it. */
  readonly last: { readonly at: number; readonly checksum: string } | undefined;
  /** The `environment` option of the process that wrote this generation. */
  readonly environment: string | undefined;
  /** The fingerprint of the newest schema, which may have no batch yet. */
  readonly schema: string | undefined;
  readonly retention: string | undefined;
  /** The offset before which the log has deleted its history, if it has. The backup may still have that history. */
  readonly compactedBefore?: number | undefined;
  /** The content of the log's `consumers` file. */
  readonly consumers: string;
}

/** A whole copy of a log, and the batches that have followed it without a gap. */
export interface Chain {
  readonly id: string;
  readonly floor: number;
  readonly ranges: readonly BatchRange[];
  /** Oldest first. Of two at one offset, the later one counts. */
  readonly snapshots: readonly StoredSnapshot[];
  /** By fingerprint. */
  readonly schemas: Readonly<Record<string, BlobRef>>;
  /** Each generation includes the chain up to its own head. */
  readonly generations: readonly Generation[];
  /** The releases of the store's set. Stored inline, not as a blob. */
  readonly releases?: SetReleases;
}

/** The part of a backup that most rounds leave unchanged. */
export interface Catalog {
  readonly earlier: readonly Chain[];
  /** The newest chain, without the current generation and the recent ranges. */
  readonly chain: Chain;
}

export interface BackupState extends Catalog {
  /** Stays the same for the life of the backup. */
  readonly id: string;
  readonly current: Generation;
  /** The ranges since the last merge. */
  readonly recent: readonly BatchRange[];
  /** When the backup was last known to be up to date, in ms since 1970. */
  readonly checkedAt: number;
}

/** The state of a prefix that was claimed before its first batch. It has the generation 0, and counts as no backup. */
export function emptyState(id: string): BackupState {
  const unset = { last: undefined, environment: undefined, schema: undefined, retention: undefined };
  const current = { number: 0, lineage: '', erasure: 0, head: 0, consumers: '', ...unset };
  const chain = { id: '', floor: 1, ranges: [], snapshots: [], schemas: {}, generations: [] };
  return { id, earlier: [], chain, current, recent: [], checkedAt: 0 };
}

export function hasBatches({ current }: BackupState): boolean {
  return current.number > 0;
}

/** All chains, oldest first, each with all its ranges and generations. */
export function chainsOf({ earlier, chain, current, recent }: BackupState): readonly Chain[] {
  return [...earlier, { ...chain, ranges: [...chain.ranges, ...recent], generations: [...chain.generations, current] }];
}

export function blobsOf(state: BackupState): readonly BlobRef[] {
  return chainsOf(state).flatMap(({ ranges, snapshots, schemas }) => [
    ...ranges,
    ...snapshots,
    ...Object.values(schemas),
  ]);
}

/** True for the oldest snapshot, the newest, and the first of each release. The others only serve retention. */
export function isEssential(snapshots: readonly { readonly release: string }[], index: number): boolean {
  return index === snapshots.length - 1 || snapshots[index]!.release !== snapshots[index - 1]?.release;
}
