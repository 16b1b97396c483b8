import type { AnyConsumeOptions } from '../features/consumers/consumers.js';
import { MemoirError } from '../platform/errors.js';
import type { ConsumerPosition } from '../log/byte-log.js';
import type { AnyHandler } from '../features/consumers/consumer.js';
import type { Position } from '../log/position.js';
import type { AnyUndoOptions } from '../features/undo/undo-transaction.js';
import type { NamedConsumers, NamedFollowOptions } from '../features/consumers/named-consumers.js';
import { firstInLog } from '../features/past-states/first-in-log.js';
import type { Condition } from '../features/past-states/first-where.js';
import { WritableStore, type WritableStoreParts } from './writable-store.js';
import type { DurableWriter } from './writers/durable-writer.js';
import type { FullWriter } from './writers/full-writer.js';

export interface DurableStoreParts extends WritableStoreParts {
  readonly writer: FullWriter & Pick<DurableWriter, 'saveSnapshot'>;
  /** Undefined if the log cannot store their positions. */
  readonly consumers: NamedConsumers | undefined;
  /** Whether a transaction is in the log when `transact` returns. */
  readonly isSync?: boolean;
}

/** A writable store whose log outlives the process. */
export class DurableStore extends WritableStore {
  readonly #parts: DurableStoreParts;

  constructor(parts: DurableStoreParts) {
    super(parts);
    this.#parts = parts;
  }

  override follow(options: NamedFollowOptions = {}): unknown {
    return options.name === undefined ? super.follow(options) : this.#named.follow(options);
  }

  override firstWhere(condition: Condition, options: { readonly from?: number | Position | 'log' } = {}): unknown {
    const { from } = options;
    if (from !== 'log') return super.firstWhere(condition, options as { readonly from?: number | Position });
    return firstInLog(this.#parts.parts, this.#parts.writer, condition);
  }

  /** Rejects with errors that a store in memory throws, unless transactions are synchronous here, too. */
  override undo(point: number | Position, options?: AnyUndoOptions): unknown {
    return this.#parts.isSync === true ? super.undo(point, options) : this.#undoLater(point, options);
  }

  async #undoLater(point: number | Position, options?: AnyUndoOptions): Promise<unknown> {
    return await super.undo(point, options);
  }

  consumers(): readonly ConsumerPosition[] {
    return this.#named.list();
  }

  async removeConsumer(name: string): Promise<void> {
    return this.#named.remove(name);
  }

  override async close(): Promise<void> {
    // Running handlers may still write to the store.
    if (this.#parts.effects !== undefined) await this.#parts.effects.close();
    // From now on, transactions and new streams are refused.
    this.#parts.parts.streams.stop();
    try {
      await this.#parts.consumers?.close();
    } finally {
      await super.close();
    }
  }

  get #named(): NamedConsumers {
    const { consumers } = this.#parts;
    if (consumers === undefined) throw new MemoirError('OptionInvalid', 'this log cannot store named consumers');
    return consumers;
  }

  async saveSnapshot(): Promise<number> {
    return this.#parts.writer.saveSnapshot();
  }

  /** Asynchronous transactions can wait for a slow consumer. */
  override consume(handler: AnyHandler, options: AnyConsumeOptions): unknown {
    return this.#parts.parts.consumers.consume(handler, options, this.#parts.isSync !== true);
  }
}
