import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  decideOn,
  decider,
  openStore,
  table,
  type Batch,
  type DurableStore,
  type FactOf,
  type RowChange,
  type Step,
  type Transaction,
  type View,
} from '../../../../src/entries/index.js';
import { idle } from '../../../support/async/background-work.js';
import { runs } from '../../../support/setup/runs.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { eraseKeeping } from '../../../support/stores/erase-as-advised.js';

const people = table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' });
const events = { Paid: t.strict({ cents: t.Int }) };
const Account = t.strict({ id: t.string, cents: t.Int });
const indexes = { byCents: { on: ['cents'] } } as const;

/** The second release renames the table, and its migration changes the keys and a field. */
const FIRST = { tables: { people, konten: table(t.strict({ id: t.string, euros: t.Int }), { primaryKey: 'id' }) } };
const SECOND = {
  tables: { people, accounts: table(Account, { primaryKey: 'id', indexes, aliases: ['konten'] }) },
  migrate: {
    accounts: { 2: ({ id, euros }: { id: string; euros: number }) => ({ id: id.toUpperCase(), cents: 100 * euros }) },
  },
};

type Tables = typeof SECOND.tables & typeof FIRST.tables;
/** Both stores are used as one of this type: `await` accepts the results of either. */
type Store = DurableStore<Tables, typeof events>;
type Paid = FactOf<typeof events>;

const ACCOUNTS = ['A', 'B', 'C', 'D'];
const PEOPLE = ['person-1', 'person-2', 'person-3'];

const balance = decider({
  initialState: () => 0,
  evolve: (sum: number, { data }: Paid) => sum + data.cents,
  decide: (cents: number, sum): Paid => ({ type: 'Paid', data: { cents: cents + (sum % 7) } }),
});

/** A store in files with a window of ten batches, beside one that has everything in memory. */
class Stores {
  readonly random: TestRandom;
  readonly disk = new SimulatedDisk();
  readonly errors: unknown[] = [];
  readonly model: Store;
  store!: Store;
  isMigrated = false;
  readonly #host = new SimulatedHost();
  #time = 1000;

  constructor(seed: number) {
    this.random = new TestRandom(seed);
    this.model = createStore({
      tables: SECOND.tables,
      events,
      keep: 'all',
      clock: () => this.#time,
    }) as unknown as Store;
  }

  pick<A>(choices: readonly A[]): A {
    return choices[this.random.below(choices.length)]!;
  }

  open(options = {}): Promise<Store> {
    const log = this.#host.plan(this.disk, { segmentBytes: 3000, snapshotEvery: { batches: 25 } });
    const definitions = this.isMigrated ? SECOND : FIRST;
    const settings = { keep: { batches: 10 }, retain: 'all', clock: () => this.#time };
    const onError = (error: unknown) => void this.errors.push(error);
    return openStore<Tables, typeof events>({
      ...definitions,
      ...settings,
      ...options,
      events,
      log,
      onError,
    } as never);
  }

  /** @param between changes the folder while it is closed */
  async reopen(between = () => {}): Promise<void> {
    await this.store.close();
    between();
    this.store = await this.open();
  }

  async write(): Promise<void> {
    const { random } = this;
    const [id, person, euros] = [this.pick(ACCOUNTS), this.pick(PEOPLE), random.below(1000)];
    const [kind, count] = [random.below(6), this.pick([1, 1, 1, 2, 150])];
    const body = (isMigrated: boolean) => (tx: Transaction<Tables, typeof events>) => {
      tx.people.put({ id: person, name: `Name of ${person} ${tx.nextId('names')}` });
      if (kind === 0 && isMigrated) tx.accounts.delete(id);
      else if (kind === 0) tx.konten.delete(id.toLowerCase());
      else if (kind < 4 && isMigrated) tx.accounts.put({ id, cents: 100 * euros });
      else if (kind < 4) tx.konten.put({ id: id.toLowerCase(), euros });
      if (kind === 1) decideOn(tx, id, balance, euros);
      if (kind > 2) for (let i = 0; i < count; i++) tx.emit('Paid', { cents: i }, { stream: id });
    };
    this.#time += random.below(3);
    const options = { id: `t${this.model.head}`, meta: { actor: id } };
    await this.model.transact(body(true), options);
    await this.store.transact(body(this.isMigrated), options);
  }

  /** Changes both stores in the same way, and expects the same outcome. */
  async both(act: (store: Store) => unknown): Promise<void> {
    const outcome = (store: Store) =>
      new Promise((resolve) => resolve(act(store))).then(
        () => 'done',
        (error) => error.code,
      );
    expect(await outcome(this.store)).toBe(await outcome(this.model));
  }

  async step(): Promise<void> {
    const { random, disk, model } = this;
    const choice = random.below(100);
    const since = 1 + random.below(model.head);
    const [id, person] = [this.pick(ACCOUNTS), this.pick(PEOPLE)];
    if (choice < 82 || model.head === 0) await this.write();
    else if (choice < 86) await idle();
    else if (choice < 89) await this.reopen();
    else if (choice < 91) await this.reopen(() => this.#indexFiles().forEach((path) => disk.blocking.remove(path)));
    else if (choice < 93) await this.reopen(() => this.#indexFiles().forEach((path) => this.#damage(path)));
    else if (choice < 95) await this.both((store) => eraseKeeping(store, { table: 'people', key: person }));
    else if (!this.isMigrated) await this.reopen(() => (this.isMigrated = true));
    else if (choice < 98) await this.both((store) => store.undo(since, { id: `u${since}`, compensate: () => {} }));
    else {
      const options = { expect: { query: (db: View<Tables>) => db.accounts.get(id), since } };
      await this.both((store) => store.transact(() => {}, options));
    }
  }

  #indexFiles(): readonly string[] {
    return this.disk.paths.filter((path) => path.includes('/index-') && this.random.bool(0.5));
  }

  #damage(path: string): void {
    const bytes = this.disk.bytesOf(path).slice();
    bytes[this.random.below(bytes.length)]! ^= 1;
    this.disk.replaceFile(path, bytes);
  }
}

const rowsOf = (view: View<Tables>) => [view.offset, [...view.people.scan()], [...view.accounts.scan('byCents')]];

/** Without what the batch of an erasure has by chance. */
const plain = ({ offset, at, changes, events: emitted, meta }: Batch<Tables, typeof events>) => [
  offset,
  at,
  changes,
  emitted,
  meta.actor,
];
const change = ({ offset, at, kind, before, after, meta }: RowChange<unknown>) => [
  offset,
  at,
  kind,
  before,
  after,
  meta.actor,
];

async function taken<A>(
  items: Iterable<A> | AsyncIterable<A>,
  count: number,
  map: (item: A) => unknown,
): Promise<unknown[]> {
  const found: unknown[] = [];
  if (count > 0) for await (const item of items) if (found.push(map(item)) === count) break;
  return found;
}

/** Questions about the past. */
async function questions(stores: Stores): Promise<Record<string, (store: Store) => Promise<unknown>>> {
  const { random, model } = stores;
  const [a, b] = [1 + random.below(model.head), 1 + random.below(model.head)];
  const [id, person, cents] = [stores.pick(ACCOUNTS), stores.pick(PEOPLE), random.below(100_000)];
  const date = new Date((await model.batch(a)).at - random.below(2));
  const position = () => random.below(model.stream(id).head + 2);
  const range = { from: position(), to: position(), reverse: random.bool(0.5), limit: 1 + random.below(400) };
  const step = ({ batch, view }: Step<Tables, typeof events>) => [plain(batch), rowsOf(view)];
  const isRich = (db: View<Tables>) => (db.accounts.get(id)?.cents ?? 0) > cents;
  return {
    asOf: async (store) => rowsOf(await store.asOf(a - 1)),
    asOfDate: async (store) => rowsOf(await store.asOf(date)),
    batch: async (store) => plain(await store.batch(b)),
    history: async (store) => (await store.history('accounts', id)).map(change),
    historyRange: async (store) => (await store.history('people', person, { from: a, to: b })).map(change),
    diff: async (store) => await store.diff(a, b),
    steps: (store) => taken(store.steps({ from: a, to: b }), 30, step),
    firstWhere: async (store) => (await store.firstWhere(isRich, { from: a }))?.offset,
    follow: (store) => taken(store.follow({ from: a, erasures: 'handled' }), model.head + 1 - a, plain),
    stream: async (store) => {
      const stream = store.stream(id);
      return [await stream.floor, stream.head, await Array.fromAsync(stream.read(range))];
    },
  };
}

async function compare(stores: Stores, store: Store, except?: string): Promise<void> {
  expect([store.retainedFrom, store.head]).toEqual([1, stores.model.head]);
  for (const [name, ask] of Object.entries(await questions(stores)))
    if (name !== except) expect(await ask(store), name).toEqual(await ask(stores.model));
}

describe('a store in files with a window of ten batches', () => {
  it('answers every question about the past as a store with everything in memory does', async () => {
    const property = fc.property(fc.nat(), async (seed) => {
      const stores = new Stores(seed);
      stores.store = await stores.open();
      for (let i = 1; i <= 200; i++) {
        await stores.step();
        if (stores.isMigrated && i % 20 === 0) await compare(stores, stores.store);
      }
      await stores.reopen(() => (stores.isMigrated = true));
      const reader = await stores.open({ readOnly: true });
      await compare(stores, reader);
      await reader.close();
      await stores.store.close();
      await compare(stores, stores.store, 'follow');
      expect(stores.errors).toEqual([]);
    });
    await fc.assert(property, { numRuns: runs(30), endOnFailure: true });
  });
});
