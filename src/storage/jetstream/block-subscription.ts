import type { Msg, NatsConnection, Subscription } from '@nats-io/transport-node';

import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { ArrivingBlocks } from './arriving-blocks.js';
import type { NatsClient } from './nats-client.js';

export interface BlockSubscriptionParts {
  readonly client: NatsClient;
  /** Where JetStream publishes the blocks that it has stored. */
  readonly subject: string;
  readonly arriving: ArrivingBlocks;
  readonly warn: (warning: MemoirError) => void;
}

/** A subscription that was refused is tried again after this time, in ms. The server logs each refusal. */
const RENEW_MS = 10_000;

/** Receives blocks as JetStream stores them. Without this subscription, a follower finds them only by polling. */
export class BlockSubscription {
  readonly #parts: BlockSubscriptionParts;
  #connection: NatsConnection | undefined;
  #subscription: Subscription | undefined;
  #renewAt = 0;

  constructor(parts: BlockSubscriptionParts) {
    this.#parts = parts;
  }

  /** Subscribes, unless the current connection already has a subscription, or recently refused one. */
  renew(): void {
    const { client, subject } = this.#parts;
    const { connection } = client;
    if ((connection === this.#connection && platform.elapsed() < this.#renewAt) || connection.isClosed()) return;
    this.#connection = connection;
    this.#renewAt = Infinity;
    this.#subscription = connection.subscribe(subject, {
      callback: (error, message) => (error === null ? this.#receive(message) : this.#fail(error)),
    });
  }

  close(): void {
    this.#subscription?.unsubscribe();
  }

  #receive({ headers, data }: Msg): void {
    const index = Number(headers?.get('Nats-Sequence'));
    // A message without a sequence number is not from JetStream.
    if (index > 0) this.#parts.arriving.add(index, new Uint8Array(data));
  }

  #fail(cause: Error): void {
    const { subject, warn } = this.#parts;
    this.#renewAt = platform.elapsed() + RENEW_MS;
    const message = `NATS refused a subscription (${cause.message}), so new blocks arrive up to a second late`;
    warn(new MemoirError('LogRefused', `${message}: allow the user to subscribe to ${subject}`, { cause }));
  }
}
