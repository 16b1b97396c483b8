import type { LogEntry, WrittenSchema } from '../byte-log.js';

/** Verified entries with consecutive offsets and one schema, in one buffer. It has no object for each entry. */
export interface EntryRun {
  /** The offset of the first entry. */
  readonly first: number;
  readonly schema: WrittenSchema;
  readonly bytes: Uint8Array;
  /** Positions in `bytes`: where the first body begins, where it ends, where the second begins … */
  readonly bounds: readonly number[];
}

export function entryIn({ first, schema, bytes, bounds }: EntryRun, offset: number): LogEntry {
  const pair = 2 * (offset - first);
  return { offset, body: bytes.subarray(bounds[pair], bounds[pair + 1]), schema };
}

export function entriesIn(run: EntryRun): LogEntry[] {
  const entries: LogEntry[] = [];
  for (let i = 0; 2 * i < run.bounds.length; i++) entries.push(entryIn(run, run.first + i));
  return entries;
}
