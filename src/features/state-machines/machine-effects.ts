import type { Meta } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';
import type { Platform } from '../../platform/platform.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { StoreEffects } from '../effects/control-types.js';
import { eventToDeliver } from '../effects/effect-runner.js';
import type { EffectDefinition } from '../effects/effect.js';
import type { EffectParts } from '../effects/effects-feature.js';
import { applyOutboxChange, type OutboxChange } from '../effects/outbox-change.js';
import { OutboxProcessor } from '../effects/outbox-processor.js';
import type { OutboxReader } from '../effects/outbox-reader.js';
import { LEFT_PREFIX } from '../events/stored-event.js';

/** The input of an entry that changes the outbox. */
export interface OutboxEntry {
  readonly effect: string;
  readonly change: OutboxChange;
}

/** What effects need of the node that runs their machine. */
export interface EffectsNode {
  /** Resolves when this node has applied the entry. */
  readonly propose: (entry: OutboxEntry) => Promise<void>;
  readonly wait: Platform['wait'];
}

/**
 * How long `close` waits for handlers, in ms. Short, because a node that closes its machine while applying an entry
 * cannot apply the handlers' outcomes or commands meanwhile.
 */
const CLOSE_WAITS = { finishMs: 200, stopMs: 50 };

/** The codes with which proposals fail while the leader or the machine is replaced. */
const EXPECTED = ['LogRefused', 'OutcomeUnknown', 'StoreClosed'];

/** An entry stores a mark as a `skip` of a key that no delivery has: its JSON. */
function toEntry(change: OutboxChange): OutboxChange {
  return change.kind === 'mark' ? { kind: 'skip', key: JSON.stringify(change) } : change;
}

/** The key of a delivery begins with a percent-encoded name, so never with a brace. */
function fromEntry(change: OutboxChange): OutboxChange {
  return change.kind === 'skip' && change.key.startsWith('{') ? (JSON.parse(change.key) as OutboxChange) : change;
}

/** The effects of a state machine. Every node has the outbox, and only entries change it. */
export class MachineEffects {
  readonly control: StoreEffects;
  readonly #parts: EffectParts;
  readonly #reader: OutboxReader;
  readonly #processor: OutboxProcessor;

  constructor(parts: EffectParts, reader: OutboxReader, { propose, wait }: EffectsNode) {
    this.#parts = parts;
    this.#reader = reader;
    this.#processor = new OutboxProcessor(parts, reader, {
      owner: 'node',
      closeWaits: CLOSE_WAITS,
      wait,
      writer: {
        commit: async (effect, change) => propose({ effect, change: toEntry(change()) }),
        isExpected: (error) => error instanceof MemoirError && EXPECTED.includes(error.code),
      },
    });
    this.control = this.#processor.control;
  }

  /** Starts or stops calling handlers on this node. At first, it calls none. */
  setActive(isActive: boolean, isAfterCrash = false): void {
    this.#processor.setActive(isActive, isAfterCrash);
  }

  /** Gives running handlers a moment to finish. What is not recorded by then is delivered again. */
  async close(): Promise<void> {
    await this.#processor.close();
  }

  /**
   * Appends the batch of an entry, and returns its offset. It is an internal transaction, so it deletes no expired
   * rows, and no quota or constraint can refuse it.
   */
  apply({ effect, change }: OutboxEntry, id: string, meta: Meta): number {
    const work = (tx: OpenTransaction) => {
      applyOutboxChange(tx, this.#reader.outbox, effect, fromEntry(change));
      return tx.engine.changes(changeOf);
    };
    return this.#parts.transactions.append(work, meta, id).offset;
  }

  /** The entries that retry deliveries which were parked for lack of a definition that this release has. */
  leftRetries(): OutboxEntry[] {
    return this.#reader.outbox.effects.flatMap((definition) =>
      this.control
        .parked(definition.name)
        .filter(({ key, parked }) => parked!.error.startsWith(LEFT_PREFIX) && this.#canDeliver(definition, key))
        .map(({ key, effect }): OutboxEntry => ({ effect, change: { kind: 'retry', key } })),
    );
  }

  #canDeliver(definition: EffectDefinition, key: string): boolean {
    try {
      eventToDeliver(definition, this.#reader.outbox, this.#reader.delivery(key)!);
      return true;
    } catch {
      return false;
    }
  }

  /**
   * Says which deliveries, due or parked, the machine of another release would never make; undefined if there are none.
   * All nodes give the same answer at the same entry.
   *
   * @param next the effects of that machine, whose state does not matter
   */
  lossIn(next: MachineEffects | undefined): string | undefined {
    const isKept = (name: string): boolean => next !== undefined && next.#reader.outbox.defines(name);
    const lost = this.#reader.stats().filter(({ name, due, parked }) => due + parked > 0 && !isKept(name));
    if (lost.length === 0) return undefined;
    const counts = lost.map(({ name, due, parked }) => `${name} (${due} due, ${parked} parked)`).sort();
    return (
      `the release lacks effects that still have deliveries: ${counts.join(', ')}. Discard parked ones with ` +
      'node.effects.skip. If there are always due ones, give the previous release handlers that do nothing'
    );
  }
}
