import { concatBytes, startTimer, type Steps } from '../../../core/facade.js';
import type { Limits } from '../limits.js';
import type { Charge } from '../resources/memory-account.js';
import type { Incoming, ParsedBody } from './exchange.js';
import { badRequest, limitExceeded, timedOut } from './problems.js';

/**
 * A body or answer up to this size is not charged as memory: it costs about as much as its connection, which is
 * limited.
 */
export const SMALL_BYTES = 2 ** 14;

/** The part of a `RequestContext` that reading a body needs. */
export interface BodyContext {
  readonly incoming: Incoming;
  readonly limits: Limits;
  readonly isAborted: boolean;
  readonly received?: ReceivedBody | undefined;
  check(): void;
  abort(reason: unknown): void;
  onAbort(listener: () => void): () => void;
  charge(): Charge;
  run<A>(steps: Steps<A>): Promise<A>;
}

export interface ReceivedBody {
  readonly content: Uint8Array | ParsedBody;
  /** Counts the bytes of a body that is not small. */
  readonly charge?: Charge | undefined;
}

/** Collects the body of a request. A body that exceeds a limit aborts the request, and an abort rejects at once. */
export async function receiveBody(context: BodyContext): Promise<ReceivedBody> {
  const { incoming, limits } = context;
  const chunks: Uint8Array[] = [];
  let length = 0;
  let charge: Charge | undefined;

  function take(chunk: Uint8Array): boolean {
    if (context.isAborted) return false;
    chunks.push(chunk);
    length += chunk.length;
    try {
      if (length > limits.bodyBytes) throw limitExceeded(limits, 'bodyBytes');
      if (length > SMALL_BYTES) (charge ??= context.charge()).resize(length);
    } catch (error) {
      context.abort(error);
    }
    return !context.isAborted;
  }

  context.check();
  const cancelTimer = startTimer(limits.msPerBody, () => context.abort(timedOut(408, limits, 'msPerBody')));
  let stopListening!: () => void;
  try {
    const parsed = await new Promise<ParsedBody | undefined>((resolve) => {
      stopListening = context.onAbort(() => resolve(undefined));
      incoming.readBody(take).then(resolve, () => context.abort(badRequest('', 'could not be read to its end')));
    });
    context.check();
    return { content: parsed ?? (chunks.length === 1 ? chunks[0]! : concatBytes(chunks)), charge };
  } finally {
    cancelTimer();
    stopListening();
    // Free the chunks: the transport retains `take`, and so this array, while the connection is open.
    chunks.length = 0;
  }
}
