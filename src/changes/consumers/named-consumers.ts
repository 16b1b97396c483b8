import type { ConsumerPosition, PositionStore, ReadableLog } from '../../log/byte-log.js';
import type { StoreParts } from '../../core/store-parts.js';
import { noConsumerError, noStartError, unsavedChangeError } from './consumer-errors.js';
import type { LogAppender } from '../../txn/commit/log-appender.js';
import {
  type ConsumerClaim,
  type ConsumerRegistry,
  type ConsumerRequest,
  type PositionEdit,
} from './consumer-registry.js';
import { localClaim } from './local-claim.js';
import { NamedConsumer } from './named-consumer.js';
import { PositionSaver } from './position-saver.js';
import { isLongName, nameTooLong } from '../../codecs/values/input-limits.js';

/** The named consumers of a log with one writer. Applies trims and restores to them, and saves their positions. */
export class NamedConsumers implements ConsumerRegistry {
  readonly #storage: PositionStore;
  readonly #loaded: readonly ConsumerPosition[];
  readonly #consumers = new Map<string, NamedConsumer>();
  #parts: StoreParts | undefined;
  /** Undefined until the store is open, and once it is being closed: then nothing is written. */
  #saver: PositionSaver | undefined;
  #closed: Promise<void> | undefined;
  /** Set it to make the appends of the log wait until a new name is stored. */
  appender: Pick<LogAppender, 'barrier'> | undefined;

  private constructor(storage: PositionStore, loaded: readonly ConsumerPosition[]) {
    this.#storage = storage;
    this.#loaded = loaded;
  }

  static async load(storage: PositionStore, log: ReadableLog): Promise<NamedConsumers> {
    return new NamedConsumers(
      storage,
      (await storage.load()).map((position) => checkedPosition(position, log)),
    );
  }

  /** The oldest batch that recovery has to load for a consumer; Infinity if there is none. */
  get oldestHeld(): number {
    const held = this.#loaded.filter(({ status = 'held' }) => status === 'held');
    return held.reduce((oldest, { offset }) => Math.min(oldest, offset + 1), Infinity);
  }

  /** Call before batches are recovered, so that retention keeps those that are needed. */
  attach(parts: StoreParts): void {
    this.#parts = parts;
    for (const position of this.#loaded) this.#add(position.name, new NamedConsumer(parts, position));
  }

  /** The first consumer connects this registry to the commits. */
  #add(name: string, consumer: NamedConsumer): void {
    this.#consumers.set(name, consumer);
    // Apply the limits in the trim itself: a synchronous store may not reach the event loop between transactions.
    this.#parts!.retention.onTrim.add(this.#applyLimits);
    if (this.appender !== undefined) this.appender.barrier ??= () => this.whenNamesStored();
  }

  readonly #applyLimits = (): void => {
    for (const consumer of this.#consumers.values()) if (consumer.applyLimits()) this.#saver?.saveLater();
  };

  /** Call once the store is open. @param isSync whether it appends to the log before `transact` returns */
  start(isSync = false): void {
    const { log, feed, settings } = this.#parts!;
    const positions = (): ConsumerPosition[] => [...this.#consumers.values()].map((one) => one.storedPosition);
    this.#saver = new PositionSaver(this.#storage, positions, settings.onError, isSync);
    // Save `invalid` before new batches reuse the lost offset, which would make the position look valid.
    if (this.#loaded.some(({ status, lineage }) => status === 'invalid' && lineage === log.lineage))
      this.#saver.saveSoon();
    let stamp = log.stamp();
    const reset = (): void => {
      this.onRestore(stamp.hasDiverged);
      stamp = log.stamp();
    };
    feed.add({ reset });
  }

  /** @param isReplaced false if the log has only skipped ahead, or was empty and has got another lineage */
  onRestore(isReplaced: boolean): void {
    for (const consumer of this.#consumers.values()) consumer.restore(isReplaced);
    if (this.#consumers.size > 0) this.#saver?.saveSoon();
  }

  list(): readonly ConsumerPosition[] {
    return [...this.#consumers.values()].map(({ position }) => position);
  }

  async remove(name: string): Promise<void> {
    this.#parts!.streams.checkOpen();
    const consumer = this.#consumers.get(name);
    if (consumer === undefined) throw noConsumerError(name);
    consumer.remove();
    this.#consumers.delete(name);
    await this.#saver?.save();
  }

  read(): Promise<readonly ConsumerPosition[]> {
    const all = [...this.#consumers.values()];
    return Promise.resolve(all.map(({ storedPosition, position }) => ({ ...storedPosition, ...position })));
  }

  async edit(name: string, edit: PositionEdit): Promise<ConsumerPosition> {
    this.#parts!.streams.checkOpen();
    const consumer = this.#consumers.get(name);
    if (consumer === undefined) throw noConsumerError(name);
    const before = consumer.storedPosition;
    const patch = edit(before);
    if (patch === 'remove') this.#consumers.delete(name);
    // Schedule the save first: the edit interrupts a subscriber, which may close the store. The write runs later.
    const saved = this.#saver?.save();
    consumer.edit(patch);
    await saved?.catch((error: unknown) => {
      throw unsavedChangeError(name, error);
    });
    return before;
  }

  /** Stores a copy of a position that is maintained elsewhere, so that it pins batches here and is listed. */
  mirror(name: string, position: ConsumerPosition | undefined): void {
    const known = this.#consumers.get(name);
    if (position === undefined) this.#consumers.delete(name);
    else this.#add(name, new NamedConsumer(this.#parts!, checkedPosition(position, this.#parts!.log)));
    known?.remove();
    this.#saver?.saveLater();
  }

  /** Resolves when the current positions are stored. */
  async save(): Promise<void> {
    if (this.#consumers.size > 0) await this.#saver?.save();
  }

  whenNamesStored(): Promise<void> | undefined {
    return this.#saver?.barrier;
  }

  claim(request: ConsumerRequest): ConsumerClaim {
    const isNew = !this.#consumers.has(request.name);
    if (isNew && !request.hasStart) throw noStartError(request.name);
    const consumer = this.#begin(request, isNew ? this.#parts!.streams.firstOffset(request.stream) - 1 : 0);
    return localClaim(consumer, { saveLater: () => this.#saver?.saveLater(), save: () => this.save() });
  }

  async close(): Promise<void> {
    this.#closed ??= this.#saver?.close();
    this.#saver = undefined;
    await this.#closed;
  }

  /**
   * Registers a reader, and creates its consumer if necessary.
   *
   * @param offset the position of the consumer if it is new
   */
  #begin({ name, limit, hasAfter }: ConsumerRequest, offset: number): NamedConsumer {
    const parts = this.#parts!;
    const known = this.#consumers.get(name);
    if (known === undefined && isLongName(name)) throw nameTooLong('name', name);
    const consumer = known ?? new NamedConsumer(parts, { name, lineage: parts.log.lineage, offset, ...limit });
    consumer.begin(limit);
    consumer.hasAfter = hasAfter;
    this.#add(name, consumer);
    // Save a new consumer before the next commit. If a crash lost it, it could restart at the head and skip batches.
    if (known === undefined) this.#saver?.saveBeforeCommits();
    // Save again later: the reader has not set its checkpoint yet, so a synchronous save has missed it.
    this.#saver?.saveLater();
    return consumer;
  }
}

/** Marks a stored position as invalid if the log does not have its history. */
export function checkedPosition(
  position: ConsumerPosition,
  { lineage, head }: Pick<ReadableLog, 'lineage' | 'head'>,
): ConsumerPosition {
  return position.lineage === lineage && position.offset <= head ? position : { ...position, status: 'invalid' };
}
