// Loops over `follow`. Each gets the batches from its position on, or an error that says why not.
import { feature } from '../harness/feature.js';
import { anyOf, expectMatch, expectTrue } from '../harness/match.js';
import { attemptAsync, inTime, type Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Batch, Store } from '../harness/store-types.js';
import type { World } from '../harness/world.js';

const IDS = ['mail', 'mailer'];

interface Start {
  readonly id: string;
  /** How many batches before the head it wants to begin. */
  readonly back: number;
  readonly hold: boolean;
}

/** What the model knows of a follower. */
interface Position {
  /** The offsets that may come next, ascending. Empty if a restore has replaced the batches that it has read. */
  next: readonly number[];
  /** The oldest batch that is held for it; Infinity if none is. */
  heldFrom: number;
  wasRestored?: boolean;
}

/** One call of `follow`. */
class Follower {
  readonly #batches: AsyncIterableIterator<Batch>;
  #answer: Promise<Outcome<IteratorResult<Batch>>> | undefined;

  constructor(
    readonly world: World,
    readonly store: Store,
    readonly position: Position,
    options: object,
  ) {
    this.#batches = store.follow({ ...options, erasures: 'handled' });
  }

  /** Asks for a batch, which may not exist yet. */
  ask(): void {
    this.#answer ??= attemptAsync(async () => this.world.share(await this.#batches.next()));
  }

  /** Takes the next batch. Returns false if the follower has ended. */
  async take(isClosed = false): Promise<boolean> {
    const { position } = this;
    const hasWaited = this.#answer !== undefined;
    this.ask();
    const outcome = await inTime('the next batch of a follower', this.#answer!);
    this.#answer = undefined;
    if (outcome.value === undefined || outcome.value.done === true) {
      const isOvertaken = position.next[0]! < Math.min(this.world.oldestCertain(this.store), position.heldFrom);
      const endings = [
        ...(isClosed ? [undefined, 'StoreClosed'] : []),
        ...(isOvertaken ? ['OffsetCompacted'] : []),
        ...(position.wasRestored === true ? ['LineageChanged', 'OffsetCompacted'] : []),
      ];
      expectTrue('a follower ends', endings.includes(outcome.code), outcome);
      return false;
    }
    const batch = outcome.value.value;
    // The answer to an earlier question can be older than an erasure or a restore.
    if (hasWaited && position.wasRestored === true) {
      if (position.next.includes(batch.offset)) position.next = [...position.next, batch.offset + 1];
      return true;
    }
    expectMatch('the offset that a follower gets', batch.offset, anyOf(...position.next));
    if (!hasWaited) this.world.transactions.expectBatch(batch);
    position.next = [batch.offset + 1];
    return true;
  }

  async stop(): Promise<void> {
    await inTime('return() of a follower', this.#batches.return!());
  }
}

export const consumers = feature({
  name: 'consumers',
  start(world, tookEffect) {
    const { model } = world;
    const running = new Map<string, Follower>();
    let hasReaderReloaded = false;

    async function startOrStop({ id, back, hold }: Start): Promise<void> {
      const follower = running.get(id);
      if (running.delete(id)) return follower!.stop();
      const from = Math.max(world.oldestRetained(world.reader), model.head + 1 - back);
      const position = { next: [from], heldFrom: hold ? 0 : Infinity };
      running.set(id, new Follower(world, world.reader, position, { from, hold }));
    }

    async function read(count: number): Promise<void> {
      for (const id of Array.from(running.keys())) await readBatches(id, running.get(id)!, count);
    }

    async function readBatches(id: string, follower: Follower, count: number): Promise<void> {
      for (let left = count; left > 0; left--) {
        // After a restore, it may already have the newest batch.
        if (follower.position.next.at(-1)! > model.head) return follower.ask();
        if (!(await follower.take())) return void running.delete(id);
        tookEffect();
      }
    }

    return {
      steps: {
        'start or stop a consumer': step({
          weight: 2,
          draw: (random): Start => ({ id: random.pick(IDS), back: random.below(6), hold: random.bool(0.5) }),
          run: startOrStop,
        }),
        'let consumers read': step({ weight: 2, draw: (random) => random.between(1, 6), run: read }),
      },
      check() {
        if (!hasReaderReloaded) return;
        hasReaderReloaded = false;
        // See `hold`: after an erasure, a reader has only the batches that the writer's log still has.
        for (const { position } of running.values())
          position.heldFrom = Math.max(position.heldFrom, world.writer.retainedFrom);
      },
      onErased() {
        hasReaderReloaded = world.kind === 'read-only';
      },
      async onClosed() {
        for (const follower of running.values()) while (await follower.take(true));
        running.clear();
      },
      onRestored() {
        for (const { position } of running.values()) {
          position.next = position.next.filter((offset) => offset <= model.head + 1);
          position.wasRestored = true;
        }
      },
      finish: () => read(Infinity),
    };
  },
});
