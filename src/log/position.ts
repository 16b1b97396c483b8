import { MemoirError, show } from '../platform/errors.js';
import { errorWithHint } from '../platform/hints.js';
import type { ReadOnlyLog } from './log.js';

/**
 * An offset together with the lineage (id) of its log. Use it for offsets that you store or send to another process: a
 * plain number refers to the current lineage, and is valid only within the process.
 */
export interface Position {
  readonly lineage: string;
  readonly offset: number;
}

/** Where a read begins or ends. */
export type Bound = number | Date | Position;

/** The time of a `Date` bound, in ms since 1970. @throws `OffsetInvalid` */
export function timeOfBound(date: Date): number {
  const time = date.getTime();
  if (Number.isNaN(time)) throw new MemoirError('OffsetInvalid', 'a read cannot begin or end at an invalid Date');
  return time;
}

/** Validates an offset or position and returns the offset. @throws `OffsetInvalid`, `LineageChanged` */
export function offsetOf(log: ReadOnlyLog, position: number | Position): number {
  const offset: unknown = typeof position === 'object' ? (position as Position | null)?.offset : position;
  if (typeof offset !== 'number' || !Number.isSafeInteger(offset) || offset < 0) {
    const message = `an offset must be a whole number from 0 or { lineage, offset }, got ${show(position)}`;
    throw new MemoirError('OffsetInvalid', message);
  }
  if (typeof position === 'object' && position.lineage !== log.lineage)
    throw lineageChangedError(log, position.lineage);
  return offset;
}

export function lineageChangedError(log: ReadOnlyLog, requested: string): MemoirError {
  const { lineage, head } = log;
  const reason =
    requested === lineage
      ? `the log ${show(lineage)} was reset to batch ${head}`
      : `the position belongs to the log ${show(requested)}, but this is ${show(lineage)}`;
  const message = `${reason}; read the current state and continue from there`;
  return new MemoirError('LineageChanged', message, { lineage, requested });
}

/** The first offset to read. @throws if it is before the floor or more than one after the head */
export function startOffset(log: ReadOnlyLog, from: number | Position, floor = log.floor, head = log.head): number {
  const offset = Math.max(1, offsetOf(log, from));
  if (offset < floor) throw compactedError(log, offset, floor);
  if (offset > head + 1) throw inFutureError(log, offset, offset - 1);
  return offset;
}

/** What a store adds to the errors for offsets that its log does not have. */
export interface OffsetHints {
  /** Whether the batch at an offset after the head is waiting to become durable. */
  isPending(offset: number): boolean;
  /** Replaces the advice of `OffsetCompacted` for a batch that more retention would not have kept. */
  adviceFor?(offset: number): string | undefined;
}

interface Bounds extends Pick<ReadOnlyLog, 'floor' | 'head'> {
  readonly retainedFrom?: number;
  readonly hints?: OffsetHints | undefined;
}

/** The error for a batch that retention has removed, or that cannot be read synchronously. */
export function compactedError(log: Bounds, requested: number, floor = log.floor): MemoirError {
  const { head, retainedFrom = floor } = log;
  if (requested >= retainedFrom && requested < floor) {
    const message = `batch ${requested} is only in the shared log, which this synchronous call cannot wait for`;
    return new MemoirError('OffsetCompacted', message, { requested, floor, head });
  }
  const reason = requested === 0 ? 'offset 0 has no batch' : `batch ${requested} has been removed`;
  const advice = log.hints?.adviceFor?.(requested) ?? 'Start there, or raise `keep` or `retain`';
  const message = `${reason}; the oldest readable batch is ${floor}. ${advice}`;
  return new MemoirError('OffsetCompacted', message, { requested, floor, head });
}

/** The error for derived data that exists only for the batches in memory, even if the log retains older ones. */
export function notKeptError({ head }: Bounds, what: string, requested: number, floor: number): MemoirError {
  const message = `${what} at offset ${requested} is not in memory: use a later offset, or raise \`keep\``;
  return new MemoirError('OffsetCompacted', message, { requested, floor, head });
}

/** The oldest entry of a stored log that does not count as deleted. */
export function oldestRetained(log: { readonly floor: number; readonly compactedBefore?: number | undefined }): number {
  return Math.max(log.floor, log.compactedBefore ?? 0);
}

export function isCompacted(error: unknown): boolean {
  return error instanceof MemoirError && error.code === 'OffsetCompacted';
}

/** @param needed the offset that the log must reach for the call to succeed */
export function inFutureError(log: Bounds, requested: number, needed = requested): MemoirError {
  const { floor, head } = log;
  const message = `batch ${requested} does not exist yet; the newest is ${head}`;
  const hint =
    log.hints?.isPending(needed) === true
      ? `Batch ${needed} is pending: await its transaction first`
      : timeHint(requested);
  return errorWithHint('OffsetInFuture', message, { requested, floor, head }, hint);
}

/** September 2001 in ms since 1970. A log that gets 10,000 batches per second needs three years for that offset. */
const TIME_MIN = 1e12;

/** The hint for an offset after the head that has the size of `Date.now()`. */
function timeHint(offset: number): string | undefined {
  if (offset < TIME_MIN) return undefined;
  return 'That looks like a time in milliseconds, but a number is an offset: to read at a time, pass a Date';
}
