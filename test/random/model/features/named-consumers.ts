// Named subscriptions that keep no copy. Each gets the batches from its stored position on, or an error that says why
// not. An operator moves and removes them.
import type { Subscription } from 'rxjs';

import { changeConsumer } from '../../../../src/entries/control.js';
import type { MemoirError } from '../../../../src/entries/index.js';
import { messagesOf } from '../../../support/stores/subscribers.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG } from '../harness/kinds.js';
import { expectTrue } from '../harness/match.js';
import { difference } from '../harness/model.js';
import { until } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Batch } from '../harness/store-types.js';
import type { World } from '../harness/world.js';

const NAMES = ['mail', 'mailer'];

interface Start {
  readonly name: string;
  /** How many batches before the head a new name begins. */
  readonly back: number;
  readonly holdLimit?: { readonly bytes: number };
}

interface Received {
  /** A marker has only the offset up to which the batches were filtered out. */
  readonly batch: Batch;
  readonly isMarker: boolean;
  readonly lastErasure: number;
  readonly ack: () => void;
}

/** A name, which outlives its subscribers and the store. */
class Consumer {
  /** The offset after the last acknowledged message. */
  next: number;
  /** The head after a restore that it has not been moved past. */
  restoredAt: number | undefined;
  readonly #from: number;
  #isHeld = true;
  #holdLimit: Start['holdLimit'];
  #subscription: Subscription | undefined;
  #received: Received[] = [];
  #error: MemoirError | undefined;

  constructor(
    readonly world: World,
    readonly name: string,
    from: number,
  ) {
    this.next = this.#from = from;
  }

  get isRunning(): boolean {
    return this.#subscription !== undefined;
  }

  start(holdLimit = this.#holdLimit): void {
    const { world, name } = this;
    const { writer } = world;
    this.#holdLimit = holdLimit;
    this.#isHeld &&= holdLimit === undefined;
    // With a message for each batch, it can tell when it has caught up.
    const pace = { markers: true, progressEvery: 1, maxUnacked: 1, ackWaitMs: 3_600_000 };
    const options = { name, from: this.#from, erasures: 'handled', ...pace, ...(holdLimit && { holdLimit }) };
    this.#subscription = messagesOf(writer, options).subscribe({
      next: ({ ack, marker, offset, at, meta, changes, events }) => {
        if (marker === 'caughtUp') return;
        const batch = world.share({ offset, at, meta, changes, events }) as unknown as Batch;
        this.#received.push({ batch, isMarker: marker !== undefined, lastErasure: writer.lastErasure, ack });
      },
      error: (error: MemoirError) => (this.#error = error),
    });
  }

  stop(): void {
    this.#subscription?.unsubscribe();
    this.#subscription = this.#error = undefined;
    this.#received = [];
  }

  /** Checks and acknowledges the next message. Returns false if the subscription has failed. */
  async take(): Promise<boolean> {
    const { model, transactions, writer } = this.world;
    await until('a named consumer gets a message', () => this.#error !== undefined || this.#received.length > 0);
    if (this.#error !== undefined) {
      const isOvertaken = !this.#isHeld && this.next < this.world.oldestCertain();
      const hasCause = this.restoredAt !== undefined || (isOvertaken && this.#error.code === 'OffsetCompacted');
      expectTrue('a named consumer fails', this.#error.reason === 'EventsLost' && hasCause, this.#error);
      return false;
    }
    const { batch, isMarker, lastErasure, ack } = this.#received.shift()!;
    expectTrue('a named consumer continues in a replaced history', !this.hasLostHistory, batch);
    expectTrue('a named consumer gets a batch again', batch.offset >= this.next - Number(isMarker), batch);
    for (let offset = this.next; offset < batch.offset + Number(isMarker); offset++) {
      const lost = [...difference(model.stateAt(offset - 1), model.stateAt(offset)), ...model.entries[offset]!.events];
      expectTrue('a named consumer misses a batch', lost.length === 0, { offset, lost });
    }
    if (!isMarker && lastErasure === writer.lastErasure) transactions.expectBatch(batch);
    // It had lost nothing to the restore, and has now moved past it.
    if (batch.offset > (this.restoredAt ?? Infinity)) this.restoredAt = undefined;
    this.next = batch.offset + 1;
    ack();
    return true;
  }

  /** True if a restore has removed batches that it has acknowledged. */
  get hasLostHistory(): boolean {
    return this.next > (this.restoredAt ?? Infinity) + 1;
  }
}

export const namedConsumers = feature({
  name: 'named consumers',
  kinds: ON_A_LOG,
  start(world, tookEffect) {
    const { model } = world;
    const consumers = new Map<string, Consumer>();

    function startOrStop({ name, back, holdLimit }: Start): void {
      const from = Math.max(world.oldestRetained(world.writer), model.head + 1 - back);
      const consumer = consumers.get(name) ?? new Consumer(world, name, from);
      consumers.set(name, consumer);
      if (consumer.isRunning) consumer.stop();
      else consumer.start(holdLimit);
    }

    async function remove(name: string): Promise<void> {
      consumers.get(name)?.stop();
      if (consumers.delete(name)) await world.writer.removeConsumer(name);
    }

    async function skipAll(name: string): Promise<void> {
      const consumer = consumers.get(name);
      if (consumer === undefined || consumer.isRunning) return;
      await changeConsumer(world.writer, { name, action: 'seek', after: model.head });
      consumer.next = model.head + 1;
      consumer.restoredAt = undefined;
    }

    async function readMessages(consumer: Consumer, count: number): Promise<void> {
      for (let left = count; left > 0 && (consumer.next <= model.head || consumer.hasLostHistory); left--) {
        if (!(await consumer.take())) return remove(consumer.name);
        tookEffect();
      }
    }

    async function read(count: number): Promise<void> {
      for (const consumer of Array.from(consumers.values()))
        if (consumer.isRunning) await readMessages(consumer, count);
    }

    function isListed(): boolean {
      const listed = world.writer.consumers().map(({ name }) => name);
      return NAMES.every((name) => listed.includes(name) === consumers.has(name));
    }

    return {
      needsEnvironment: true,
      steps: {
        'start or stop a named consumer': step({
          weight: 2,
          draw: (random): Start => ({
            name: random.pick(NAMES),
            back: random.below(6),
            ...(random.bool(0.2) && { holdLimit: { bytes: 200 } }),
          }),
          run: startOrStop,
        }),
        'let named consumers read': step({ weight: 2, draw: (random) => random.between(1, 6), run: read }),
        'move a named consumer': step({ weight: 0.5, draw: (random) => random.pick(NAMES), run: skipAll }),
        'remove a named consumer': step({ weight: 0.5, draw: (random) => random.pick(NAMES), run: remove }),
      },
      // On a shared log, the writer changes, and learns of the consumers of other processes a moment later.
      settle: () => until('the writer lists the consumers', isListed),
      // The store would wait a second for the missing `ack`.
      onClosing: () => consumers.forEach((consumer) => consumer.stop()),
      onRestored() {
        for (const consumer of consumers.values()) {
          consumer.restoredAt = Math.min(consumer.hasLostHistory ? consumer.restoredAt! : Infinity, model.head);
          if (!consumer.isRunning) continue;
          // Its waiting message can be older than the restore.
          consumer.stop();
          consumer.start();
        }
      },
      expectsError(error) {
        const { reason, holder, message } = error as MemoirError;
        // `take` checks the cause of the failure.
        return reason === 'SubscriptionStuck' && NAMES.includes(holder!) && message.includes('fails again');
      },
      finish: () => read(Infinity),
    };
  },
});
