import { avro } from '../../../codecs/avro/avro-codec.js';
import { json } from '../../../codecs/json/json-codec.js';
import { MemoirError } from '../../../platform/errors.js';
import type { ReadableLog } from '../../../log/byte-log.js';
import { skippedBefore, skippedField, type Skipped } from '../../../log/history/skipped.js';
import { scanSnapshot } from '../repair/snapshot-scan.js';

/** What `verifyContents` has found. */
export interface ContentsReport {
  readonly lineage: string;
  readonly floor: number;
  readonly head: number;
  readonly isWhole: boolean;
  /** Why the entries cannot be read, or why no state can be rebuilt from them. */
  readonly fault?: string;
  /** The batches that the log no longer has. */
  readonly skipped?: readonly Skipped[];
  /** Oldest first. */
  readonly snapshots: readonly { readonly offset: number; readonly fault?: string }[];
}

/** Reads all entries and snapshots of a log that does not change meanwhile. */
export async function verifyContents(log: ReadableLog, onRead: (bytes: number) => void): Promise<ContentsReport> {
  const { lineage, floor, head } = log;
  const snapshots: ContentsReport['snapshots'][number][] = [];
  for (const offset of await usableSnapshots(log)) {
    const found = await findFault(async () => onRead((await readIntactSnapshot(log, offset)).length));
    snapshots.push({ offset, ...found });
  }
  const entries = await findFault(async () => {
    for await (const { body } of log.read(floor)) onRead(body.length);
    if (floor > 1 && snapshots.every(({ fault }) => fault !== undefined)) throw missingStateError(log);
  });
  const isWhole = [entries, ...snapshots].every(({ fault }) => fault === undefined);
  return { lineage, floor, head, isWhole, ...entries, ...skippedField(skippedBefore(floor)), snapshots };
}

/** The offsets of the snapshots from which the retained entries can be replayed, oldest first. */
export async function usableSnapshots(log: ReadableLog): Promise<readonly number[]> {
  const offsets = await log.shelf.list();
  return offsets.filter((offset) => offset >= log.floor - 1 && offset <= log.head).reverse();
}

/** @throws (rejects) `Damaged` */
export async function readIntactSnapshot({ shelf }: ReadableLog, offset: number): Promise<Uint8Array> {
  const bytes = await shelf.open(offset);
  const scan = scanSnapshot(bytes, offset, [avro, json]);
  let step = scan.next();
  while (step.done !== true) step = scan.next();
  const { fault } = step.value;
  if (fault !== undefined) throw new MemoirError('Damaged', `the snapshot at offset ${offset} ${fault}`, { offset });
  return bytes;
}

/** Returns undefined for a damaged snapshot. */
export function readSnapshotIfIntact(log: ReadableLog, offset: number): Promise<Uint8Array | undefined> {
  return readIntactSnapshot(log, offset).catch((error: unknown) => {
    if (error instanceof MemoirError && error.code === 'Damaged') return undefined;
    throw error;
  });
}

export function missingStateError({ floor, head }: ReadableLog): MemoirError {
  const message = `the log starts at offset ${floor}, and no intact snapshot has the state before it`;
  return new MemoirError('Damaged', message, { floor, head });
}

async function findFault(read: () => Promise<void>): Promise<{ readonly fault?: string }> {
  try {
    await read();
    return {};
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'Damaged') return { fault: error.message };
    throw error;
  }
}
