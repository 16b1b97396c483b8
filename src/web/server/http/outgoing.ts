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

/** The key under which a handler has its `Respond`. */
export const RESPOND = Symbol.for('memoir.respond');
