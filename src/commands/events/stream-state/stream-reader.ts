import type { AnyStreamEvent } from '../../../log/events/event-stream-types.js';
import type { AnyStream } from './state-stream.js';
import type { ReadRow } from './stream-tables.js';

/** What transactions read streams with. `StreamState` implements it. */
export interface StreamReader {
  /** The first position of a stream that was not truncated. */
  startOf(stream: string, rows: ReadRow): number;
  /**
   * Opens a stream for a transaction.
   *
   * @param logged the same stream, read from the log
   * @param own the events that the transaction has emitted into it
   * @param truncated returns the position before which the transaction has truncated it; 1 if it has not
   */
  openIn(logged: AnyStream, rows: ReadRow, own: readonly AnyStreamEvent[], truncated: () => number): AnyStream;
}
