import type { Delivery } from '../delivery.js';
import type { Chunk, Incoming } from './exchange.js';

/** What a transport sends. */
export interface Outgoing {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Undefined for HEAD. Chunks are taken with `delivery.read`. */
  readonly body: string | AsyncIterator<Chunk> | undefined;
  readonly delivery: Delivery;
}

/** Answers a request. It never rejects. */
export type Respond = (incoming: Incoming) => Promise<Outgoing>;

export const RESPOND = Symbol.for('memoir.respond');

/** The result of `serve`, which a transport can call without a `Request`. */
export interface HasRespond {
  readonly [RESPOND]: {
    readonly handler: unknown;
    readonly respond: Respond;
    readonly hasRoute: (target: string) => boolean;
  };
}
