// What can be read of stored batches without their schema. All begin with the offset, time, id, meta and sequences.
import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { LogEntry, ReadableLog } from '../byte-log.js';
import { readBatchHead } from './batch-coder.js';

type Entries = Pick<ReadableLog, 'floor' | 'head' | 'read'>;

/** Undefined if the log does not have the entry. */
export async function entryAt(log: Entries, offset: number): Promise<LogEntry | undefined> {
  if (offset < log.floor || offset > log.head) return undefined;
  let found: LogEntry | undefined;
  for await (const entry of log.read(offset, offset)) found = entry;
  return found;
}

/**
 * The offset of the last batch at or before `time`; `floor - 1` if all are later. Uses a binary search.
 *
 * @example
 * ```ts ignore it needs a log
 * const offset = await offsetAtTime(await plan.follow(), Date.parse('2026-03-01'));
 * ```
 */
export async function offsetAtTime(log: Entries, time: number): Promise<number> {
  let low = log.floor;
  let high = log.head + 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    for await (const entry of log.read(middle, middle)) {
      if (timeOf(entry) <= time) low = middle + 1;
      else high = middle;
    }
  }
  return low - 1;
}

/**
 * The time of the newest batch; undefined if the log has none, or is not that of a store.
 *
 * @example
 * ```ts ignore it needs a log
 * const time = await timeOfHead(await plan.follow());
 * ```
 */
export async function timeOfHead(log: Entries): Promise<number | undefined> {
  const entry = await entryAt(log, log.head);
  return entry?.schema.notes['memoir.schema'] === undefined ? undefined : timeOf(entry);
}

export function timeOf({ body }: LogEntry): number {
  return readBatchHead(new ByteReader(body)).at;
}

/**
 * The sequences that a batch has set, with their values.
 *
 * @example
 * ```ts ignore it needs a log
 * for await (const entry of log.read(1)) console.log(sequencesOf(entry));
 * ```
 */
export function sequencesOf({ body }: LogEntry): readonly (readonly [string, number])[] {
  return Object.entries(readBatchHead(new ByteReader(body)).sequences ?? {});
}
