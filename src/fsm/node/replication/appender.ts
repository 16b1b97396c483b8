import type { MemoirError, WrittenSchema } from '../../../core/facade.js';
import { assert } from '../../../store/facade.js';
import type { NodeState } from '../node-state.js';
import type { Calls } from '../requests/calls.js';
import { sleep } from '../runtime.js';
import { encodeMessage, type Deployed, type Fenced, type Group, type Replace } from './messages.js';

type AppenderHost = Pick<
  NodeState,
  'closed' | 'consensus' | 'halted' | 'isClosed' | 'notLeader' | 'process' | 'runtime' | 'state' | 'store'
> & {
  readonly calls: Pick<Calls, 'answersOf'>;
};

/** Larger entries go in pieces of this size, so that no message blocks the heartbeats for long. */
const PIECE_BYTES = 2 ** 22;

/** The pause before an entry is proposed again, in ms. */
const RETRY_MS = 50;

interface Append extends Fenced {
  readonly ended: PromiseWithResolvers<void>;
  readonly isOfStore: boolean;
}

/**
 * Proposes the fenced messages of a leader, one at a time. An append ends when this node has applied its message, or a
 * claim that makes it void. So its outcome is known, whatever the consensus library has answered.
 */
export class Appender {
  readonly #host: AppenderHost;
  #append: Append | undefined;

  constructor(host: AppenderHost) {
    this.#host = host;
  }

  /** True if the batches under way are pending in the store. It receives any others as a follower does. */
  get isOfStore(): boolean {
    return this.#append?.isOfStore === true;
  }

  /** Implements `Replicate`. */
  appendGroup(bodies: readonly Uint8Array[], schema: WrittenSchema, isOfStore = true): Promise<void> {
    const { state, calls, store } = this.#host;
    const isNew = schema.fingerprint !== state.schema?.fingerprint;
    const answers = calls.answersOf(store!.pendingIds(bodies.length));
    const group = { kind: 'group', first: state.head + 1, schema: isNew ? schema : undefined, answers } as const;
    return this.append(group, bodies, isOfStore);
  }

  /** @throws (rejects) `LogRefused` if the message will never count; `OutcomeUnknown` if this node cannot find out */
  append(message: Group | Replace | Deployed, bodies: readonly Uint8Array[] = [], isOfStore = false): Promise<void> {
    const { state, process, halted, isClosed } = this.#host;
    if (state.writer !== process || halted !== undefined || isClosed) return Promise.reject(this.#host.notLeader());
    assert(this.#append === undefined, 'a leader appends one message at a time');
    const fence = { term: state.term, number: state.number + 1 };
    const append = (this.#append = { ...fence, isOfStore, ended: Promise.withResolvers<void>() });
    void this.#propose(append, encodeMessage({ ...message, ...fence }, bodies));
    return append.ended.promise;
  }

  /** Ends the append of a message that has counted. Returns false if it is that of another process. */
  onCounted({ term, number }: Fenced): boolean {
    const append = this.#append;
    if (append?.term !== term || append.number !== number) return false;
    this.#append = undefined;
    append.ended.resolve();
    return true;
  }

  fail(error: MemoirError): void {
    this.#append?.ended.reject(error);
    this.#append = undefined;
  }

  async #propose(append: Append, entry: Uint8Array): Promise<void> {
    const host = this.#host;
    for (const piece of piecesOf(entry, append)) {
      for (;;) {
        if (this.#append !== append) return;
        const [outcome] = await Promise.allSettled([host.consensus.propose(piece, true)]);
        if (outcome.status === 'fulfilled') break;
        await sleep(host.runtime, RETRY_MS, host.closed);
      }
    }
  }
}

function* piecesOf(entry: Uint8Array, { term, number }: Fenced): Generator<Uint8Array> {
  const size = entry.length;
  if (size <= PIECE_BYTES) return yield entry;
  for (let at = 0; at < size; at += PIECE_BYTES)
    yield encodeMessage({ kind: 'part', term, number, at, size }, [entry.subarray(at, at + PIECE_BYTES)]);
}
