import { isSameValue, type IdleCall } from '../../blocks/block-store.js';
import type { PostgresClient } from '../postgres-client.js';
import type { ReadAnswer } from './group-reads.js';
import type { SharedTables } from './shared-pool.js';
import type { Ticker } from './ticker.js';

/** Adds `reaches`: a follower's poll for the block at `index`, which it expects not to exist yet. */
export type PostgresIdleCall = IdleCall | { readonly kind: 'reaches'; readonly index: number };

export interface IdleLog {
  readonly name: string;
  readonly client: PostgresClient;
  readonly shared: SharedTables;
  readonly ticker: Ticker;
}

/**
 * The wait of `BlockStore.tick`. It makes a call at each tick, and ends when that is skipped, fails, or has an
 * unexpected answer. It uses callbacks, because promises for thousands of logs would cost more than the statements.
 */
export class IdleWait {
  readonly #log: IdleLog;
  readonly #periodMs: number;
  readonly #nextCall: () => PostgresIdleCall | undefined;
  readonly #onEnd: () => void;
  #cancelTick: () => void;
  /** The call that is under way. */
  #call: PostgresIdleCall | undefined;
  #isEnded = false;

  /** @param onEnd may be called more than once */
  constructor(log: IdleLog, periodMs: number, nextCall: () => PostgresIdleCall | undefined, onEnd: () => void) {
    this.#log = log;
    this.#periodMs = periodMs;
    this.#nextCall = nextCall;
    this.#onEnd = onEnd;
    this.#cancelTick = log.ticker.schedule(periodMs, this.#send);
  }

  end(): void {
    this.#isEnded = true;
    this.#cancelTick();
    // If a `put` is in flight, end only after it has finished, so that the caller's next write cannot overtake it.
    if (this.#call?.kind !== 'put') this.#onEnd();
  }

  readonly #send = (): void => {
    const { name: log, client, shared } = this.#log;
    const call = this.#isEnded || client.closing.aborted ? undefined : this.#nextCall();
    this.#call = call;
    if (call === undefined) this.end();
    else if (call.kind === 'put')
      shared.puts.tryOnce(client, { log, name: call.name, value: call.value }, this.#receive);
    else shared.reads.tryOnce(client, { log, ...call }, this.#receive);
  };

  readonly #receive = (answer: ReadAnswer | undefined): void => {
    const call = this.#call;
    this.#call = undefined;
    if (this.#isEnded || answer === undefined || !isExpected(call!, answer)) this.end();
    else this.#cancelTick = this.#log.ticker.schedule(this.#periodMs, this.#send);
  };
}

function isExpected(call: PostgresIdleCall, answer: ReadAnswer): boolean {
  if (call.kind === 'get') return isSameValue(typeof answer === 'boolean' ? undefined : answer, call.expected);
  return answer === (call.kind !== 'reaches');
}
