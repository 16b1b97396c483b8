// Which snapshots a backup takes and keeps, and what it deletes before them.
import type { FrozenLog } from '../file/backup/copy-contents.js';
import { readIntactSnapshot } from '../file/backup/verify-contents.js';
import { isEssential, type BackupState, type BatchRange, type StoredSnapshot } from './backup-state.js';
import { bytesOf } from './batch-ranges.js';
import type { ObjectStore } from './object-store.js';
import { StoredGeneration } from './stored-generation.js';
import { uploadSnapshot, type Transfer } from './upload-log.js';

/** The least time between two snapshots that only shorten the start after a restore. */
const SNAPSHOT_INTERVAL_MS = 600_000;

/** Snapshots kept per retention period. Old history is deleted one snapshot interval at a time. */
const SNAPSHOTS_PER_PERIOD = 4;

/** Adds the source's newest snapshot if retention needs one, or if it is smaller than the batches since the last. */
export async function renewSnapshot(transfer: Transfer, state: BackupState, retainMs: number): Promise<BackupState> {
  const last = state.chain.snapshots.at(-1);
  if (last === undefined) return state;
  const spacingMs = retainMs / SNAPSHOTS_PER_PERIOD;
  const ageMs = transfer.now() - last.uploadedAt;
  if (ageMs < Math.min(spacingMs, SNAPSHOT_INTERVAL_MS)) return state;
  const newest = (await transfer.snapshots.list(transfer.log, last.offset)).at(-1);
  if (newest === undefined || newest.offset === last.offset) return state;
  const since = [...state.chain.ranges, ...state.recent].filter(({ to }) => to > last.offset);
  if (ageMs < spacingMs && bytesOf(since) < newest.bytes) return state;
  const { chain } = await uploadSnapshot(transfer, state, newest.offset);
  return { ...state, chain: { ...chain, snapshots: thinOut(chain.snapshots, spacingMs) } };
}

function thinOut(snapshots: readonly StoredSnapshot[], spacingMs: number): readonly StoredSnapshot[] {
  const kept: StoredSnapshot[] = [];
  for (const [i, snapshot] of snapshots.entries())
    if (isEssential(snapshots, i) || snapshot.uploadedAt - kept.at(-1)!.uploadedAt >= spacingMs) kept.push(snapshot);
  return kept;
}

/** The position of the slowest consumer that can still continue in a log. */
export function heldOffset({ log, positions }: FrozenLog): number {
  const held = positions.filter(({ status, offset }) => status !== 'invalid' && offset + 1 >= log.floor);
  return Math.min(...held.map(({ offset }) => offset));
}

/** Drops the history before the newest snapshot uploaded by `time` and not after offset `held`. Verifies it first. */
export async function dropBefore(
  store: ObjectStore,
  state: BackupState,
  time: number,
  held: number,
): Promise<BackupState> {
  const { chain, earlier, recent } = state;
  const index = chain.snapshots.findLastIndex(({ uploadedAt, offset }) => uploadedAt <= time && offset <= held);
  const base = chain.snapshots[index];
  if (base === undefined) return state;
  // The snapshot's own batch stays, since a restore to a time looks for it.
  const floor = Math.max(chain.floor, base.offset);
  if (index === 0 && floor === chain.floor && earlier.length === 0) return state;
  await readIntactSnapshot(new StoredGeneration(store, state), base.offset);
  const isKept = ({ to }: BatchRange): boolean => to >= floor;
  return {
    ...state,
    earlier: [],
    recent: recent.filter(isKept),
    chain: {
      ...chain,
      floor,
      ranges: chain.ranges.filter(isKept),
      snapshots: chain.snapshots.slice(index),
      generations: chain.generations.filter(({ number }) => number >= base.generation),
    },
  };
}
