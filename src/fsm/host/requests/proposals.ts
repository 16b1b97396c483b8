// A command runs once across leader changes, without stored command ids. An entry takes effect only if it is appended
// in the term that its envelope names, and terms never decrease along the log. So when a node has applied an entry of a
// later term without having seen its own entry, that entry is void, and the command can safely be proposed again.

import { MemoirError, messageOf, onAbort, type Abort } from '../../../core/facade.js';
import type { Answer } from '../../types.js';
import { encodeEnvelope, type Envelope } from '../envelope.js';
import type { Runtime } from '../runtime.js';
import type { NodeState } from '../state/node-state.js';

/** Passes an entry to the leader or to the log. Rejects with `LogRefused` if it is certainly not in the log. */
export type Send = (entry: Uint8Array) => Promise<unknown>;

export interface Proposal {
  /** Called before each attempt. @throws if the entry does not suit the active release */
  readonly encode: () => Pick<Envelope, 'release' | 'payload'>;
  readonly send: Send;
}

/** The answer to an entry; undefined for one that makes no batch. */
export type Applied = Answer<unknown> | undefined;

type Attempt =
  | { readonly kind: 'applied'; readonly answer: Applied }
  /** The entry can never take effect, even if it is in the log. */
  | { readonly kind: 'void' }
  | { readonly kind: 'refused'; readonly error: unknown }
  | { readonly kind: 'unknown'; readonly why: string };

/** The limits of the exponential backoff after the leader refuses an entry, in ms. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 200;

/** The entries that this node has proposed, and has not applied yet. */
export class Proposals {
  readonly #state: NodeState;
  readonly #pending = new Map<number, { readonly term: number; readonly end: (attempt: Attempt) => void }>();
  /** Begins at a random number of 52 bits, so that no two processes use the same ids. */
  #nextId: number;

  constructor(state: NodeState, runtime: Runtime) {
    this.#state = state;
    this.#nextId = Number.parseInt(runtime.randomId().slice(0, 13), 16);
  }

  get size(): number {
    return this.#pending.size;
  }

  /** Resolves when this node has applied the entry. @throws (rejects) `LogRefused`, `OutcomeUnknown` */
  async propose(proposal: Proposal, deadline: Abort): Promise<Applied> {
    let refusal: unknown;
    let waitMs = RETRY_MS_MIN;
    do {
      this.#state.checkRunning();
      const pause = this.#state.askAgain.fromNow();
      const attempt = await this.#attempt(proposal, deadline);
      if (attempt.kind === 'applied') return attempt.answer;
      if (attempt.kind === 'unknown') throw outcomeUnknown(attempt.why, this.#state.halted);
      if (attempt.kind === 'void') continue;
      refusal = attempt.error;
      if (!isRefusal(refusal)) throw refusal;
      await pause(deadline, waitMs);
      waitMs = Math.min(2 * waitMs, RETRY_MS_MAX);
    } while (!deadline.aborted);
    throw noLeader('the command was not run', refusal);
  }

  #attempt({ encode, send }: Proposal, deadline: Abort): Promise<Attempt> {
    const { term } = this.#state;
    const id = this.#nextId++;
    const { release, payload } = encode();
    const entry = encodeEnvelope({ release, term, id, payload });
    return new Promise((resolve) => {
      const end = (attempt: Attempt): void => {
        this.#pending.delete(id);
        stopListening();
        resolve(attempt);
      };
      const stopListening = onAbort(deadline, () => end({ kind: 'unknown', why: 'no answer has come in time' }));
      this.#pending.set(id, { term, end });
      // After any other failure the entry may be in the log, so the attempt stays pending.
      send(entry).catch(
        (error: unknown) => (isRefusal(error) || codeOf(error) === 'BatchTooLarge') && end({ kind: 'refused', error }),
      );
    });
  }

  has(id: number): boolean {
    return this.#pending.has(id);
  }

  /** @param id undefined for an entry without an envelope */
  onApplied(id: number | undefined, answer: Applied): void {
    if (id !== undefined) this.#pending.get(id)?.end({ kind: 'applied', answer });
  }

  /** Call for an entry that has no effect, because its term or its release is over. */
  onVoid(id: number): void {
    this.#pending.get(id)?.end({ kind: 'void' });
  }

  /** Call before the first entry of a term is applied. */
  onTerm(term: number): void {
    this.#state.term = term;
    for (const pending of this.#pending.values()) if (pending.term < term) pending.end({ kind: 'void' });
  }

  /** Fails all pending proposals with an unknown outcome. Call when this node will never apply their entries. */
  giveUp(why: string): void {
    for (const { end } of this.#pending.values()) end({ kind: 'unknown', why });
  }
}

function outcomeUnknown(why: string, halt: MemoirError | undefined): MemoirError {
  const advice = 'Repeat it only if it has an `id`, or its handler recognizes a repetition';
  const message = `the command may have run, or may still: ${why}. ${advice}`;
  if (halt === undefined) return new MemoirError('OutcomeUnknown', message);
  return new MemoirError('OutcomeUnknown', `${message}. The cause: ${messageOf(halt.cause)}`, { cause: halt.cause });
}

export function isRefusal(error: unknown): boolean {
  return codeOf(error) === 'LogRefused';
}

/**
 * The error for a failure after a change that may be committed. It is never `LogRefused`, which would deny that.
 *
 * @param what says what has changed
 */
export function failureAfter(what: string, cause: unknown): unknown {
  return isRefusal(cause) ? new MemoirError('OutcomeUnknown', `${what}, but ${messageOf(cause)}`, { cause }) : cause;
}

function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | undefined)?.code;
}

/** The error of a call that has timed out. It blames the leader, unless the cause is an activation. */
export function noLeader(what: string, cause: unknown): MemoirError {
  const why = cause === undefined ? 'this node has not caught up with the leader in time' : messageOf(cause);
  const reason = cause instanceof MemoirError && cause.reason === 'ActivationPending' ? cause.reason : 'NoLeader';
  return new MemoirError('LogRefused', `${what}: ${why}`, { reason, cause });
}

export function refused(why: string): MemoirError {
  return new MemoirError('LogRefused', why);
}
