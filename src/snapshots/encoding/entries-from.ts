import type { LogEntry, ReadableLog } from '../../log/byte-log.js';

/**
 * The entries of a log from an offset on, which several loops can read in turn.
 *
 * @param known entries that were read before, newest first; they are removed one by one
 */
export function entriesFrom(log: ReadableLog, from: number, known: LogEntry[] = []): AsyncIterableIterator<LogEntry> {
  // Use `known` only if it starts at `from`: an unexpectedly old snapshot needs earlier entries.
  if (known.at(-1)?.offset === from || from > log.head) return afterKnown(log, from, known);
  // A generator around the log's iterator would create three more promises for each entry.
  const entries = log.read(from)[Symbol.asyncIterator]();
  return {
    next: () => entries.next(),
    return: async () => (await entries.return?.()) ?? { done: true, value: undefined },
    [Symbol.asyncIterator]() {
      return this;
    },
  };
}

async function* afterKnown(log: ReadableLog, from: number, known: LogEntry[]): AsyncGenerator<LogEntry> {
  let next = from;
  for (; known.at(-1)?.offset === next; next++) yield known.pop()!;
  if (next <= log.head) yield* log.read(next);
}
