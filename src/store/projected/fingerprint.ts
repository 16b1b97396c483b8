// A restore, a crash or a failover changes the lineage of a log, but keeps its batches up to some offset. So a snapshot
// of a background projection records a fingerprint of the last batch that it has folded.
// See src/projections/README.md#background-projections.

import { hash128 } from '../../codecs/bytes/hash128.js';
import { SlicedRead } from '../../history/sliced-read.js';
import type { AnyBatch } from '../../log/batch.js';
import type { VerifiedSnapshotFile } from '../../snapshots/verified-snapshot.js';
import { fingerprintIn, NO_FINGERPRINT } from '../../log/system-catalog/fingerprints.js';
import { MemoirError } from '../../platform/errors.js';
import { ParentArchive } from '../forks/parent-archive.js';
import type { FullParts } from '../full-parts.js';
import { wasRestoredTo } from '../restore.js';

/** A fingerprint has 52 bits, since it is stored in a sequence, which must be a safe integer. */
const HEX_DIGITS = 13;

/** Hashes a batch's offset, time and id. It omits rows and events, which migrations and erasures change. */
export function fingerprintOf(batch: AnyBatch | undefined): number {
  if (batch?.id === undefined) return NO_FINGERPRINT;
  const digest = hash128(new TextEncoder().encode(`${batch.offset} ${batch.at} ${batch.id}`));
  return Number.parseInt(digest.toHex().slice(0, HEX_DIGITS), 16);
}

/** The batch of a store at an offset; undefined if the store does not have it. */
export async function batchAt(source: FullParts, offset: number): Promise<AnyBatch | undefined> {
  const { retained, metadata } = source;
  if (metadata.newest?.offset === offset) return metadata.newest;
  if (retained.archive === undefined) return retained.find(offset);
  return new SlicedRead(source, undefined).run(function* (pacer) {
    if (offset < retained.retainedFrom || offset > retained.head) return undefined;
    return yield* retained.reader(pacer).at(offset);
  });
}

interface Origin {
  readonly fingerprint: number;
  /** False if only a caller's id and the time match, which a program can repeat after different batches. */
  readonly isCertain: boolean;
}

/** Checks that a snapshot was built from the batches of this store. @throws (rejects) `LineageChanged` */
export async function checkOrigin(source: FullParts, snapshot: VerifiedSnapshotFile): Promise<Origin> {
  const { lineage, archive } = source.retained;
  const isSameLineage = snapshot.lineage === lineage || wasRestoredTo(source, snapshot);
  const fingerprint = fingerprintIn(snapshot.dependencies);
  // Do not compare fingerprints in a fork: replayed commands reuse the ids and times of the original batches.
  const batch = archive instanceof ParentArchive ? undefined : await batchAt(source, snapshot.offset);
  const found = fingerprintOf(batch);
  const canCompare = fingerprint !== NO_FINGERPRINT && found !== NO_FINGERPRINT;
  // At offset 0, there is no batch that could differ.
  const fits = canCompare ? found === fingerprint : isSameLineage || snapshot.offset === 0;
  if (fits) return { fingerprint, isCertain: isSameLineage || batch?.hasGeneratedId === true };
  const message =
    `the snapshot is of a projection of another log: its batch ${snapshot.offset} cannot be found in this one. ` +
    'After a restore, use a snapshot from the position of the backup, or leave it out to build the projection again';
  throw new MemoirError('LineageChanged', message, { lineage });
}
