// Subscribers that keep a copy, and may select events. They run, stall or are stopped while the program goes on.
import { MemoirError } from '../../../../src/entries/index.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG, SHARED } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { nextTurn } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Row, Store } from '../harness/store-types.js';
import { Subscriber } from '../harness/subscriber.js';
import type { World } from '../harness/world.js';
import { goneTexts } from './erased-texts.js';

const drawPlan = (random: TestRandom) => ({
  seed: random.below(1000),
  isNamed: random.bool(0.6),
  keepsPosition: random.bool(0.4),
  maxUnacked: random.pick([1, 2, 3, 1000]),
  selects: random.pick(['two tables', 'all tables by name', 'some rows', 'everything']),
});

type Plan = ReturnType<typeof drawPlan>;

/** Updates and migrations move rows into this selection, and out of it. */
const isSelected = (row: Row): boolean =>
  row['city'] !== 'York' && row['person'] !== null && !(Number(row['price']) > 4);
const where = ({ after }: { after: Row }): boolean => isSelected(after);

const tablesOf = (store: Store): string[] =>
  Object.keys(store.stats().tables).filter((name) => !name.startsWith('memoir.'));

/** What the model knows of the time at which a subscriber was last caught up. */
interface Level {
  readonly offset: number;
  readonly attempts: number;
  readonly tables: readonly string[];
  /** `Copy.#upheavals` at that time. */
  readonly upheavals: string;
}

/** A subscriber, from its first load until it has lost events or its memory. */
class Copy {
  readonly subscriber: Subscriber;
  /** The head after a restore. Its load may be still to come, until the subscriber has passed a later batch. */
  restoredAt: number | undefined;
  readonly #from: number;
  #level: Level | undefined;
  #tables: readonly string[] | undefined;

  constructor(
    readonly world: World,
    readonly plan: Plan,
    name: string | undefined,
  ) {
    this.subscriber = new Subscriber({ ...plan, name });
    this.#from = world.model.head + 1;
  }

  get isDurable(): boolean {
    return this.subscriber.habits.name !== undefined || this.plan.keepsPosition;
  }

  subscribe(store: Store): void {
    const { selects } = this.plan;
    if (selects === 'two tables') this.#tables = ['people', 'orders'];
    if (selects === 'all tables by name') this.#tables = tablesOf(store);
    const selection =
      selects === 'everything' ? { from: this.#from } : selects === 'some rows' ? { where } : { tables: this.#tables };
    this.subscriber.subscribe(store, { initial: true, ...selection });
  }

  /** Returns true if it has lost events, which it may only where the model knows a cause. */
  hasLostEvents(): boolean {
    const error = this.subscriber.takeError();
    if (error === undefined) return false;
    const hasCause = this.restoredAt !== undefined || (error.code === 'OffsetCompacted' && this.#mayLackBatches);
    expectTrue(
      'a subscription fails',
      error.reason === 'EventsLost' && this.plan.selects === 'everything' && hasCause,
      error,
    );
    return true;
  }

  /** Call when it has caught up. */
  compare(): void {
    const { subscriber, plan } = this;
    const store = subscriber.store!;
    const tables = this.#tables ?? tablesOf(store);
    for (const table of tables) {
      const rows = store.read((db) => [...db[table]!.scan()]);
      subscriber.expectRows(table, plan.selects === 'some rows' ? rows.filter(isSelected) : rows);
    }
    if (plan.selects === 'everything') this.#compareEvents();
    const resets = subscriber.resets.splice(0);
    const again = resets.filter((table) => this.#level?.tables.includes(table));
    expectTrue('tables are loaded without a cause', again.length === 0 || this.#mayLoad, again);
    if (store.head > (this.restoredAt ?? 0)) this.restoredAt = undefined;
    const loaded = [...(this.#level?.tables ?? []), ...resets];
    this.#level = { offset: store.head, attempts: subscriber.attempts, tables: loaded, upheavals: this.#upheavals };
  }

  #compareEvents(): void {
    const expected = this.world.model.events().filter(({ offset }) => offset >= this.#from);
    const [found, wanted] = [this.subscriber.events, expected].map((all) =>
      all.map(({ offset, type, data }) => [offset, type, data['no']]),
    );
    expectMatch('the events of a subscriber', found, wanted);
  }

  /** Changes with each release, rebuild and erasure. */
  get #upheavals(): string {
    const { redefinitions, model } = this.world;
    return `${redefinitions} ${model.entries.findLastIndex(({ erased }) => erased !== undefined)}`;
  }

  get #mayLoad(): boolean {
    const { attempts, upheavals } = this.#level!;
    if (this.restoredAt !== undefined || this.subscriber.hasAckedLate || upheavals !== this.#upheavals) return true;
    // A position from the subscriber is compared with its own batch, which a name does not hold.
    const isUnconfirmed = this.plan.keepsPosition && this.#level!.offset < this.#oldest;
    return attempts < this.subscriber.attempts && (!this.isDurable || this.#mayLackBatches || isUnconfirmed);
  }

  /** Without a name, nothing holds batches between two attempts. */
  get #mayLackBatches(): boolean {
    const next = this.#level === undefined ? this.#from : this.#level.offset + 1;
    return this.subscriber.habits.name === undefined && next < this.#oldest;
  }

  get #oldest(): number {
    return Math.max(...this.world.stores.map((store) => this.world.oldestCertain(store)));
  }
}

/** The place of one subscriber in a program. */
class Seat {
  /** Undefined before the first subscription, and when the subscriber has to start over. */
  copy: Copy | undefined;
  isWanted = true;
  /** Counts the changes to another process. */
  moves = 0;
  readonly #name: string | undefined;

  constructor(
    readonly world: World,
    readonly plan: Plan,
    name: string,
  ) {
    this.#name = plan.isNamed && world.is(ON_A_LOG) ? name : undefined;
  }

  /** Returns true if the subscriber has caught up. */
  async check(): Promise<boolean> {
    const { world } = this;
    // A read-only store refuses `after` until the first batch has recorded the environment.
    const isTooEarly = world.kind === 'read-only' && this.plan.keepsPosition && world.model.head === 0;
    if (!this.isWanted || isTooEarly) return false;
    const copy = (this.copy ??= new Copy(world, this.plan, this.#name));
    const { subscriber } = copy;
    if (subscriber.store === undefined) copy.subscribe(this.#store);
    const store = subscriber.store!;
    await subscriber.settle();
    subscriber.expectErased(store, () => goneTexts(world));
    if (copy.hasLostEvents()) {
      await this.forget();
      return this.check();
    }
    if (subscriber.isCaughtUp) copy.compare();
    return subscriber.isCaughtUp;
  }

  stop(): void {
    this.copy?.subscriber.unsubscribe();
    if (this.copy?.isDurable === false) this.copy = undefined;
  }

  async forget(): Promise<void> {
    const store = this.copy?.subscriber.store;
    this.stop();
    this.copy = undefined;
    if (this.#name !== undefined) await store!.removeConsumer(this.#name);
  }

  get #store(): Store {
    const { stores, writer } = this.world;
    return this.#name !== undefined && !this.world.is(SHARED) ? writer : stores.at(-1 - (this.moves % stores.length))!;
  }
}

export const subscriptions = feature({
  name: 'subscriptions',
  settings: (random) => ({ plans: [drawPlan(random), drawPlan(random)] }),
  start(world, tookEffect, { plans }) {
    const seats = plans.map((plan, i) => new Seat(world, plan, `copy ${i}`));
    const drawSeat = (random: TestRandom): number => random.below(seats.length);
    let wasHandover = false;

    async function check(): Promise<void> {
      for (const seat of seats) if (await seat.check()) tookEffect();
    }

    function noteRestore(): void {
      for (const { copy } of seats) if (copy !== undefined) copy.restoredAt = world.model.head;
    }

    return {
      needsEnvironment: true,
      steps: {
        'start or stop a subscriber': step({
          weight: 1.5,
          draw: (random) => ({ index: drawSeat(random), moves: random.below(2) }),
          async run({ index, moves }) {
            const seat = seats[index]!;
            seat.stop();
            seat.isWanted = !seat.isWanted;
            seat.moves += moves;
            await nextTurn();
          },
        }),
        'let a subscriber stall or run': step({
          weight: 3,
          draw: (random) => ({ index: drawSeat(random), messages: random.pick([0, 1, 2, 4, null, null, null]) }),
          run: ({ index, messages }) => seats[index]!.copy?.subscriber.allow(messages ?? Infinity),
        }),
      },
      check,
      onClosing(isHandover) {
        wasHandover = isHandover;
        if (isHandover) return seats.forEach(({ copy }) => copy?.subscriber.resumeInHandover());
        // The store would wait a second for one that stalls.
        for (const { copy } of seats) if (copy?.subscriber.allowance !== Infinity) copy?.subscriber.unsubscribe();
      },
      onClosed() {
        if (wasHandover) for (const { copy } of seats) copy?.subscriber.acceptHandover();
        for (const seat of seats) seat.stop();
        // The next store starts from a snapshot, with a new lineage.
        if (world.is(['memory', 'replica'])) noteRestore();
      },
      async onRestored() {
        noteRestore();
        if (world.kind !== 'state machine') return;
        // Its lineage stays, so it waits for a position from before the restore, as if it lagged.
        for (const seat of seats) if (seat.plan.keepsPosition) await seat.forget();
      },
      expectsError: (error) => error instanceof MemoirError && error.message.includes('loads its rows again and again'),
      async finish() {
        for (const seat of seats) {
          seat.isWanted = true;
          seat.copy?.subscriber.allow(Infinity);
        }
        await check();
      },
    };
  },
});
