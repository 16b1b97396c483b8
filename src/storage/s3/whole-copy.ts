import { MemoirError } from '../../platform/errors.js';
import { missingStateError, verifyContents } from '../file/backup/verify-contents.js';
import { chainsOf, type BackupState } from './backup-state.js';
import type { ObjectStore } from './object-store.js';
import { StoredGeneration } from './stored-generation.js';
import { uploadLog, uploadSnapshot, type Transfer } from './upload-log.js';

/** Batches that an erasure deletes from a backup. Both offsets are inclusive. */
export interface LostBatches {
  readonly generation: number;
  readonly from: number;
  readonly to: number;
}

/** Uploads all of a log as a new chain. */
export async function uploadChain(
  transfer: Transfer,
  id: string,
  rest: Omit<BackupState, 'chain' | 'recent'>,
): Promise<BackupState> {
  const { log, snapshots } = transfer;
  const { floor } = log;
  const chain = { id, floor, ranges: [], snapshots: [], schemas: {}, generations: [] };
  let state = await uploadLog(transfer, { ...rest, chain, recent: [] }, floor);
  const stored = state.chain.snapshots.at(-1);
  if (stored === undefined && floor > 1) throw missingStateError(log);
  const newest = stored && (await snapshots.list(log, stored.offset + 1)).at(-1);
  if (newest !== undefined) state = await uploadSnapshot(transfer, state, newest.offset);
  return { ...state, chain: { ...state.chain, ranges: state.recent }, recent: [] };
}

/** Reads the current generation back. @throws (rejects) `Damaged` */
export async function verifyUpload(store: ObjectStore, state: BackupState): Promise<void> {
  const log = new StoredGeneration(store, state);
  await log.newestSchema();
  const report = await verifyContents(log, () => undefined);
  const fault = [report, ...report.snapshots].find((part) => part.fault !== undefined)?.fault;
  if (fault !== undefined) throw new MemoirError('Damaged', `the new copy cannot replace the backup: ${fault}`);
}

/** @param keptFrom the offset from which the new copy has the batches of the newest chain */
export function lostBatches(state: BackupState, keptFrom: number): readonly LostBatches[] {
  return chainsOf(state).flatMap(({ id, floor, generations }) => {
    const { number, head } = generations.at(-1)!;
    const to = id === state.chain.id ? Math.min(head, keptFrom - 1) : head;
    return to < floor ? [] : { generation: number, from: floor, to };
  });
}

export function lostText(lost: readonly LostBatches[]): string {
  return lost.map(({ generation, from, to }) => `the batches ${from} to ${to} of generation ${generation}`).join(', ');
}
