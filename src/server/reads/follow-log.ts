import type { Batch, EventSchemas, Position, Tables } from '../../entries/index.js';
import { platform, startTimer } from '../../entries/internal.js';
import { HEARTBEAT_MS } from '../../protocol/sync.js';
import { closedError, ProblemError } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import type { ServerParts } from '../route.js';
import { readPosition } from './parameters.js';
import type { Message } from './stream-formats.js';
import { Slice } from './turns.js';

export type AnyBatch = Batch<Tables, EventSchemas>;

/** The last batch that the client already has. @throws `ProblemError` if the next one cannot be read */
export function startOf(store: ServerParts['store'], { incoming, query }: RequestContext): Position {
  const last = readPosition(incoming.header('last-event-id') || undefined, 'Last-Event-ID');
  const given = last ?? readPosition(query.get('from'), 'from') ?? store.head + 1;
  const { lineage, offset } = typeof given === 'number' ? { lineage: store.lineage, offset: given } : given;
  const from = Math.max(1, last === undefined ? offset : offset + 1);
  const refuse = (status: 409 | 410, code: string, detail: string) =>
    new ProblemError(status, { code, detail, path: 'from' });
  if (lineage !== store.lineage) throw refuse(410, 'LineageChanged', 'the position belongs to another log');
  if (from > store.head + 1) throw refuse(409, 'OffsetInFuture', `the newest batch is ${store.head}`);
  if (from < store.retainedFrom) throw refuse(410, 'OffsetCompacted', `the oldest batch is ${store.retainedFrom}`);
  return { lineage, offset: from - 1 };
}

/**
 * The messages for the batches after a position, and heartbeats. A batch is read only when the client has taken the
 * last message, and no history is held for it: a client that is too slow gets `OffsetCompacted`.
 *
 * @param select returns the members of a batch's message; undefined if the user may see nothing of it
 */
export async function* followLog(
  store: ServerParts['store'],
  start: Position,
  signal: AbortSignal,
  select: (batch: AnyBatch) => object | undefined,
): AsyncGenerator<Message> {
  let position = start;
  yield { type: 'heartbeat', position };
  const { lineage } = start;
  const batches = store.follow({ from: { lineage, offset: start.offset + 1 }, label: 'memoir/server' });
  const stop = (): void => void batches.return?.();
  signal.addEventListener('abort', stop);
  const slice = new Slice();
  let due = platform.elapsed() + HEARTBEAT_MS;
  try {
    for (let next = batches.next(); !signal.aborted;) {
      const read = await within(due - platform.elapsed(), next);
      if (read?.done === true) throw closedError();
      if (read !== undefined) position = { lineage, offset: read.value.offset };
      const members = read && select(read.value);
      if (members !== undefined || read === undefined || platform.elapsed() >= due) {
        yield { type: members === undefined ? 'heartbeat' : 'batch', position, ...members };
        due = platform.elapsed() + HEARTBEAT_MS;
      }
      await slice.pauseIfOver();
      if (read !== undefined) next = batches.next();
    }
  } finally {
    stop();
  }
}

/** The value of a promise, or undefined if it takes longer. */
function within<A>(ms: number, promise: Promise<A>): Promise<A | undefined> {
  return new Promise((resolve, reject) => {
    const cancel = startTimer(Math.max(ms, 0), () => resolve(undefined));
    promise.finally(cancel).then(resolve, reject);
  });
}
