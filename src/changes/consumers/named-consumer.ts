import type { LogKind } from '../../engine/history/log-kind.js';
import { isSameLog } from '../../log/lineage.js';
import type { ConsumerPosition, ConsumerStatus } from '../../log/byte-log.js';
import type { Log } from '../../log/log.js';
import type { Retention } from '../../engine/history/retention.js';
import { followingError } from './consumer-errors.js';
import type { HoldLimit, PositionPatch } from './consumer-registry.js';

export interface NamedConsumerParts {
  readonly log: Log;
  readonly retention: Retention;
  readonly logKind: LogKind;
  readonly settings: { readonly pinnedBytesMax: number };
}

/** The state that the successive readers of a consumer share. */
export interface Readers {
  /** Increases with each new reader and each edit, so that a term can tell that it was superseded. */
  epoch: number;
  lateAcks: number;
  /** The callback of the newest reader. */
  onLateAck?: () => void;
}

/**
 * The state machine of one named consumer. It has a status, and in each status it may have a subscriber or not:
 *
 * | event                            | `held`     | `released`                      | `invalid`               |
 * | -------------------------------- | ---------- | ------------------------------- | ----------------------- |
 * | a subscription begins            | `held`     | `held`                          | `invalid`               |
 * | it finishes a batch or a marker  | `held`     | `held` if in memory and allowed | `held`, after a `reset` |
 * | a limit is passed                | `released` | `released`                      | `invalid`               |
 * | a restore skips unread batches   | `released` | `released`                      | `invalid`               |
 * | a restore replaces the history   | `invalid`  | `invalid`                       | `invalid`               |
 *
 * It pins batches exactly while it is `held`. Where the batches come from, memory or the stored log, is up to the
 * cursor of the subscriber.
 */
export class NamedConsumer {
  readonly #parts: NamedConsumerParts;
  readonly #name: string;
  #lineage: string;
  #offset: number;
  #limit: HoldLimit;
  #status: ConsumerStatus = 'released';
  #unpin: (() => void) | undefined;
  #isFollowing = false;
  checkpoint: string | undefined;
  hasAfter: boolean | undefined;
  /** Set while a subscription reads: ends its term, because an operator has changed the consumer. */
  interrupt: ((isRemoved: boolean) => void) | undefined;
  #isRemoved = false;
  readonly readers: Readers;

  constructor(parts: NamedConsumerParts, position: ConsumerPosition, readers?: Readers) {
    this.readers = readers ?? { epoch: 0, lateAcks: position.lateAcks ?? 0 };
    const { name, lineage, offset, maxBytes, maxAgeMs, status, checkpoint } = position;
    this.checkpoint = checkpoint;
    this.hasAfter = position.hasAfter;
    this.#parts = parts;
    this.#name = name;
    this.#lineage = lineage;
    this.#offset = offset;
    this.#limit = { maxBytes, maxAgeMs };
    this.#enter(status ?? 'held');
  }

  get position(): ConsumerPosition {
    return { name: this.#name, lineage: this.#lineage, offset: this.#offset, ...this.#limit, status: this.#status };
  }

  /** Stores `released` if the batches have left memory: opening would load them all for a `held` consumer. */
  get storedPosition(): ConsumerPosition {
    const { checkpoint } = this;
    const { lateAcks } = this.readers;
    const status = this.#status === 'held' && !this.#canBeHeld ? 'released' : this.#status;
    return {
      ...this.position,
      status,
      ...(checkpoint !== undefined && { checkpoint }),
      ...(lateAcks > 0 && { lateAcks }),
      ...(this.hasAfter === true && { hasAfter: true }),
    };
  }

  /** Registers a new reader of this consumer. @throws `OptionInvalid` */
  begin(limit: HoldLimit): void {
    this.#refuseIfFollowing();
    this.#isFollowing = true;
    this.readers.epoch++;
    this.#limit = limit;
    if (this.#status !== 'invalid') this.#enter('held');
  }

  /** Records that the reader has processed the log up to `offset`. Returns whether the position has changed. */
  advance(offset: number): boolean {
    if (this.#isRemoved || (offset === this.#offset && this.#status !== 'invalid')) return false;
    this.#lineage = this.#parts.log.lineage;
    this.#offset = offset;
    if (this.#status !== 'held') this.#enter(this.#canBeHeld && !this.#isOverLimit ? 'held' : 'released');
    return true;
  }

  /** The reader has ended. */
  end(): void {
    this.#isFollowing = false;
    this.interrupt = undefined;
  }

  /** Applies an operator's change. Acknowledgements of earlier messages no longer move the position. */
  edit(patch: PositionPatch | 'remove'): void {
    const { interrupt } = this;
    this.readers.epoch++;
    if (patch === 'remove') {
      this.end();
      this.remove();
    } else {
      this.checkpoint = patch.checkpoint;
      if (patch.offset !== undefined) this.advance(patch.offset);
    }
    interrupt?.(patch === 'remove');
  }

  /** Releases the batches if they are over a limit. Returns whether it did. */
  applyLimits(): boolean {
    if (this.#status !== 'held' || !this.#isOverLimit) return false;
    this.#enter('released');
    return true;
  }

  /** The store was restored. @param isReplaced false if the log has only skipped ahead */
  restore(isReplaced: boolean): void {
    const { log, logKind } = this.#parts;
    const continues = logKind.node !== undefined && this.#status !== 'invalid' && continuesOnNode(this.position, log);
    if (continues) this.#lineage = log.lineage;
    if (isReplaced && !continues) this.#enter('invalid');
    else if (this.#status === 'held' && !this.#canBeHeld) this.#enter('released');
  }

  /** @throws `OptionInvalid` */
  remove(): void {
    this.#refuseIfFollowing();
    this.#isRemoved = true;
    this.#enter('invalid');
  }

  #enter(status: ConsumerStatus): void {
    this.#status = status;
    if (status === 'held') {
      this.#unpin ??= this.#parts.retention.pinBatches(`the consumer ${this.#name}`, () => this.#offset + 1);
      return;
    }
    this.#unpin?.();
    this.#unpin = undefined;
  }

  /** True if the stored log retains everything, or retention has not yet dropped the consumer's next batch. */
  get #canBeHeld(): boolean {
    const { isLogComplete, floorBeforeEviction } = this.#parts.retention;
    return isLogComplete || this.#offset + 1 >= floorBeforeEviction;
  }

  get #isOverLimit(): boolean {
    const { log, retention, settings } = this.#parts;
    const { maxBytes, maxAgeMs } = this.#limit;
    if (retention.isLogComplete) return false;
    // Cap the limit at `pinnedBytesMax`, since pinning more would make writes fail.
    if (retention.pinnedBytesFrom(this.#offset) > Math.min(maxBytes, settings.pinnedBytesMax)) return true;
    const oldest = Math.max(this.#offset + 1, log.floor);
    return maxAgeMs < Infinity && oldest <= log.head && retention.times.newest - retention.times.of(oldest) > maxAgeMs;
  }

  #refuseIfFollowing(): void {
    if (this.#isFollowing) throw followingError(this.#name);
  }
}

/** On a node, a position stays valid when an empty folder joins its cluster, and through a recovery. */
export function continuesOnNode({ lineage, offset }: ConsumerPosition, log: Pick<Log, 'lineage' | 'head'>): boolean {
  return offset === 0 || (offset <= log.head && isSameLog(lineage, log.lineage));
}
