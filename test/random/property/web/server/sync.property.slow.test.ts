import * as fc from 'fast-check';
import { createStore, type Store, type Table } from 'memoir';
import { queryOn, type Query } from 'memoir/query';
import { expect, it } from 'vitest';

import { serve } from '../../../../../src/entries/server.js';
import { RandomQueries } from '../../../../support/queries/random-queries.js';
import { pick, randomSchema, randomTables, randomWrites } from '../../../../support/queries/random-tables.js';
import { relationsOf, type Loose } from '../../../../support/queries/random-tables.js';
import { TestRandom } from '../../../../support/random/test-random.js';
import { turn, useSteppingClock, watchJobs } from '../../../../support/servers/scheduling.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf } from '../../../../support/servers/served-desk.js';
import { runs } from '../../../../support/setup/runs.js';

type Tables = Record<string, Table<Loose, unknown, Record<string, readonly string[]>>>;
type Mirror = Awaited<ReturnType<ReturnType<typeof callerOf>['sync']>>;

/** A served store with random tables and rules. It retains no history, so the server has to pin what it reads. */
function scene(seed: number) {
  const random = new TestRandom(seed);
  const models = Object.entries(randomSchema(random));
  const schema = Object.fromEntries(
    models.map(([name, one]) => [name, { ...one, references: {}, stated: one.relations }]),
  );
  const tables = randomTables(random, schema, 4) as Tables;
  const builder = queryOn(tables, relationsOf(schema)) as unknown as (from: string, options: Loose) => Query;
  const generator = new RandomQueries(random, schema);
  const keyOf = (name: string, row: Loose) => schema[name]!.primaryKey.map((field) => row[field]);

  function drawRule(name: string): Loose {
    const [from, { where }] = generator.query();
    return from === name && where !== undefined ? { $or: [where, { id: { lt: 4 } }] } : drawRule(name);
  }
  const access = Object.fromEntries(models.map(([name]) => [name, { read: drawRule(name) as never }]));

  function storeWith(rows: (name: string) => Iterable<Loose>): Store<Tables> {
    const copy = createStore({ tables });
    copy.transact((tx) => Object.keys(tables).map((name) => [...rows(name)].map((row) => tx[name]!.put(row))));
    return copy;
  }

  const store = createStore({ tables, keep: { batches: pick(random, [1, 1, 100]) }, pinnedBytesMax: 1 });
  /** By offset: a store with only the visible rows. */
  const visible = new Map<number, Store<Tables>>();
  function write(count: number): void {
    store.transact(randomWrites(random, schema, count));
    const rows = (name: string) => store.read(builder(name, { where: access[name]!.read })) as Loose[];
    visible.set(store.head, storeWith(rows));
  }

  const errors: unknown[] = [];
  // With few connections, the shared router takes only the first queries of a user.
  const limits = { requestsPerSecond: Infinity, msPerQuery: Infinity, connectionsPerUser: pick(random, [6, 100]) };
  const onError = (error: unknown) => errors.push(error);
  const handler = serve(store, { authenticate, access, limits, onError, ...relationsOf(schema) });
  const pool = Array.from({ length: 7 }, () => builder(...generator.query()));
  const as = (user: string) => callerOf(handler, user, keyOf);
  return { random, store, visible, storeWith, write, handler, errors, pool, as };
}

/** Follows some queries, and compares what it has after each message with the state that the message names. */
class CheckedClient {
  #queries: readonly Query[] = [];
  #start: { served: string[]; stream: string } | undefined;
  #offset = 0;
  #mirror: Mirror | undefined;
  #reading: Promise<unknown> | undefined;
  /** The queries of each change that was asked for, by its revision. */
  readonly #revisions: (readonly Query[])[] = [];

  constructor(
    readonly world: ReturnType<typeof scene>,
    readonly user: string,
  ) {}

  async open(queries: readonly Query[]): Promise<void> {
    await this.close();
    this.#mirror = await this.world.as(this.user).sync(JSON.parse(JSON.stringify(queries)), this.#mirror);
    this.#queries = queries;
    const { head } = this.world.store;
    await this.#read();
    expect(this.#offset).toBeLessThanOrEqual(head);
    this.#reading = this.#readAll().catch((error: unknown) => this.world.errors.push(error));
  }

  async change(queries: readonly Query[]): Promise<void> {
    const replaces = { stream: this.#start!.stream, revision: this.#revisions.push(queries) - 1 };
    const response = await this.world.as(this.user).post('sync', { subscriptions: queries, replaces });
    expect(await response.json()).toEqual({ type: 'changed' });
  }

  async close(): Promise<void> {
    await Promise.all([this.#mirror?.close(), this.#reading]);
  }

  check(offset: number): void {
    const local = this.world.storeWith((name) => this.#mirror!.rows[name]?.values() ?? []);
    for (const [i, query] of this.#queries.entries()) {
      const shown = this.#start!.served[i] === 'rows' ? local.read(query) : this.#mirror!.results[i];
      expect(shown, query.key).toEqual(this.world.visible.get(offset)!.read(query));
    }
  }

  async #readAll(): Promise<void> {
    while (await this.#read());
  }

  async #read(): Promise<boolean> {
    const mirror = this.#mirror!;
    const old = this.#queries.map((query, i) => [query, mirror.results[i]] as const);
    const message = await mirror.next();
    if (message === undefined) return false;
    expect(message.problem).toBeUndefined();
    if (message.start?.revision !== undefined) {
      this.#queries = this.#revisions[message.start.revision]!;
      const kept = this.#queries.map((query) => new Map(old).get(query));
      mirror.results = Object.assign(kept, message.results);
      mirror.subscriptions = mirror.resume.subscriptions = JSON.parse(JSON.stringify(this.#queries));
    }
    this.#start = message.start ?? this.#start;
    expect(message.position.offset).toBeGreaterThanOrEqual(this.#offset);
    this.check((this.#offset = message.position.offset));
    return true;
  }
}

it('clients see consistent states of their visible rows, however sync work and writes interleave', async () => {
  const whenIdle = watchJobs();
  let stepMs = (): number => 0;
  useSteppingClock(() => stepMs());
  const property = fc.property(fc.noShrink(fc.noBias(fc.nat())), async (seed) => {
    const world = scene(seed);
    const { random, store, write, pool } = world;
    const pace = pick(random, [0.01, 0.2, 1, 4]);
    stepMs = () => pace;
    write(60);
    const common = pool.slice(0, 3);
    const drawQueries = () => (random.bool(0.4) ? common : pool.filter(() => random.bool(0.5)));
    const clients = ['ada', 'ada', 'bob', 'cy'].map((user) => new CheckedClient(world, user));

    async function use(client: CheckedClient): Promise<void> {
      await client.open(drawQueries());
      for (let step = 0; step < 3; step++) {
        for (let i = random.below(30); i > 0; i--) await turn();
        await client[random.bool(0.5) ? 'open' : 'change'](drawQueries());
      }
    }
    async function ask(): Promise<void> {
      for (const query of pool) {
        const { position, result } = await world.as('di').ask(query.data);
        expect(result, query.key).toEqual(world.visible.get(position.offset)!.read(query));
      }
    }
    async function writeNowAndThen(): Promise<void> {
      for (let step = 0; step < 25; step++) {
        for (let i = random.below(pick(random, [2, 20, 200])); i > 0; i--) await turn();
        write(pick(random, [1, 2, 10]));
      }
    }

    await Promise.all([...clients.map(use), ask(), writeNowAndThen()]);
    await whenIdle();
    for (const client of clients) client.check(store.head);
    await Promise.all(clients.map((client) => client.close()));
    await whenIdle();
    expect([world.errors, store.holders()]).toEqual([[], []]);
  });
  await fc.assert(property, { numRuns: runs(40) });
});
