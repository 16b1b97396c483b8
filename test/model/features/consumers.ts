// Followers with and without a name. Each gets the batches from its position on, or an error that says why not.
import { changeConsumer } from '../../../src/entries/control.js';
import type { MemoirError } from '../../../src/entries/index.js';
import { feature, type Feature } from '../harness/feature.js';
import { ALL_KINDS, ON_A_LOG, SHARED } from '../harness/kinds.js';
import { anyOf, expectMatch, expectTrue } from '../harness/match.js';
import { attempt, attemptAsync, inTime, until, type Outcome } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Batch, Store } from '../harness/store-types.js';
import type { World } from '../harness/world.js';

const IDS = ['mail', 'mailer'];

interface Start {
  readonly id: string;
  /** How many batches before the head it wants to begin. */
  readonly back: number;
  readonly hold: boolean;
  readonly holdLimit?: { readonly bytes: number };
}

/** What the model knows of a follower. With a name, it outlives the follower and the store. */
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
  /** It has got a batch, which is finished when it asks for the next one. */
  #isWorking = false;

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
    this.#isWorking = false;
  }

  /** Takes the next batch. Returns false if the follower has ended. */
  async take(isClosed = false): Promise<boolean> {
    const { position } = this;
    const [hasWaited, wasWorking] = [this.#answer !== undefined, this.#isWorking];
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
      if (wasWorking) this.#repeatLast();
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
    this.#isWorking = true;
    return true;
  }

  async stop(): Promise<void> {
    await inTime('return() of a follower', this.#batches.return!());
    if (this.#isWorking) this.#repeatLast();
  }

  #repeatLast(): void {
    this.position.next = this.position.next.map((offset) => offset - 1);
  }
}

function consumersOf(isNamed: boolean): Feature {
  const title = isNamed ? 'named consumer' : 'consumer';
  return feature({
    name: `${title}s`,
    kinds: isNamed ? ON_A_LOG : ALL_KINDS,
    start(world, tookEffect) {
      const { model } = world;
      const running = new Map<string, Follower>();
      const positions = new Map<string, Position>();
      let hasSkippedRestore = false;
      let hasReaderReloaded = false;
      const listed = (): string[] =>
        world.writer
          .consumers()
          .map(({ name }) => name)
          .filter((name) => IDS.includes(name))
          .sort();
      const expected = (): string[] => [...positions.keys()].sort();

      async function forget(id: string): Promise<void> {
        running.delete(id);
        if (positions.delete(id) && isNamed) await world.writer.removeConsumer(id);
      }

      async function start({ id, back, hold, holdLimit }: Start): Promise<void> {
        const store = isNamed ? world.writer : world.reader;
        const from = Math.max(store.floor, model.head + 1 - back);
        if (!isNamed || !positions.has(id))
          positions.set(id, { next: [from], heldFrom: isNamed || hold ? 0 : Infinity });
        const position = positions.get(id)!;
        if (holdLimit !== undefined) position.heldFrom = Infinity;
        const options = isNamed ? { from, hold: true, name: id, ...(holdLimit && { holdLimit }) } : { from, hold };
        const outcome = attempt(() => void running.set(id, new Follower(world, store, position, options)));
        if (outcome.code === undefined) return;
        // A restore has replaced the batches that it read, or has skipped those that it had yet to read.
        const isSkipped = outcome.code === 'OffsetCompacted' && position.next.some((offset) => offset < store.floor);
        const isExplained = outcome.code === 'LineageChanged' || isSkipped;
        expectTrue('follow fails', isExplained && position.wasRestored === true, outcome);
        await forget(id);
      }

      async function stop(id: string): Promise<void> {
        await running.get(id)!.stop();
        running.delete(id);
      }

      async function skipAll(id: string): Promise<void> {
        const position = positions.get(id);
        if (position === undefined || running.has(id)) return;
        await changeConsumer(world.writer, { name: id, action: 'seek', after: model.head });
        position.next = [model.head + 1];
        hasSkippedRestore ||= position.wasRestored === true;
        position.wasRestored = false;
      }

      async function read(count: number): Promise<void> {
        for (const id of Array.from(running.keys())) await readBatches(id, running.get(id)!, count);
      }

      async function readBatches(id: string, follower: Follower, count: number): Promise<void> {
        for (let left = count; left > 0; left--) {
          // After a restore, it may already have the newest batch.
          if (follower.position.next.at(-1)! > model.head) return follower.ask();
          // The errors advise to remove the name.
          if (!(await follower.take())) return forget(id);
          tookEffect();
        }
      }

      return {
        steps: {
          [`start or stop a ${title}`]: step({
            weight: 2,
            draw: (random): Start => ({
              id: random.pick(IDS),
              back: random.below(6),
              hold: random.bool(0.5),
              ...(isNamed && random.bool(0.2) && { holdLimit: { bytes: 200 } }),
            }),
            run: (args) => (running.has(args.id) ? stop(args.id) : start(args)),
          }),
          [`let ${title}s read`]: step({ weight: 2, draw: (random) => random.between(1, 6), run: read }),
          [`move a ${title}`]: step({ weight: isNamed ? 0.5 : 0, draw: (random) => random.pick(IDS), run: skipAll }),
          [`forget a ${title}`]: step({
            weight: isNamed ? 0.5 : 0,
            draw: (random) => random.pick(IDS),
            run: (id) => (running.has(id) ? undefined : forget(id)),
          }),
        },
        async settle() {
          // The writer changes, and learns of the consumers of other processes a moment later.
          if (!isNamed || !world.is(SHARED)) return;
          await until('the writer lists the consumers', () => listed().join() === expected().join());
        },
        check() {
          if (isNamed) expectMatch('the names of consumers', listed(), expected());
          if (!hasReaderReloaded) return;
          hasReaderReloaded = false;
          // See `hold`: after an erasure, a reader has only the batches that the writer's log still has.
          for (const position of positions.values())
            position.heldFrom = Math.max(position.heldFrom, world.writer.retainedFrom);
        },
        onErased() {
          hasReaderReloaded = !isNamed && world.kind === 'read-only';
        },
        async onClosed() {
          for (const follower of running.values()) while (await follower.take(true));
          running.clear();
        },
        onRestored() {
          for (const position of positions.values()) {
            position.next = position.next.filter((offset) => offset <= model.head + 1);
            position.wasRestored = true;
          }
        },
        expectsError: (error) =>
          isNamed && (world.redefinitions > 0 || hasSkippedRestore) && (error as MemoirError).reason === 'CopyOutdated',
        finish: () => read(Infinity),
      };
    },
  });
}

export const consumers = consumersOf(false);
export const namedConsumers = consumersOf(true);
