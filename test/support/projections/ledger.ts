// The releases of a ledger, with one projection of each kind, and an oracle for their recomputed past.

import { lastValueFrom, map, toArray } from 'rxjs';
import { expect } from 'vitest';
import { z } from 'zod';

import { count, groupBy, ofType, pipeline, scanBy, sum } from '../../../src/entries/folds.js';
import {
  createStore,
  event,
  openStore,
  projection,
  readAt,
  table,
  timeline,
  type Projection,
  type ReadableStore,
  type Tables,
  type View,
} from '../../../src/entries/index.js';
import type { LogPlan } from '../../../src/log/byte-log.js';
import { TestRandom } from '../random/test-random.js';

const accounts = table(z.object({ id: z.string(), owner: z.string(), limit: z.int() }), { primaryKey: 'id' });
const Posting = z.object({ account: z.string(), memo: z.string(), cents: z.int() });
const personal = { table: 'accounts', key: 'account', fields: { memo: '' } } as const;
export const events = {
  Posted: event(Posting, { personal }),
  Closed: event(z.object({ account: z.string() }), { personal: [] }),
};
export const tables = { accounts };
export const DERIVED = ['balances', 'peaks', 'owners', 'postings'];

/** Version 1 ignores debits and closures, and has no `memo`. Version 3 has rows that the others cannot read. */
export function projectionsOf(version: number, isMigrated = false) {
  const Balance = z.object({ id: z.string(), cents: z.int(), memo: z.string().optional() });
  const Row = [Balance.omit({ memo: true }), Balance, Balance.extend({ last: z.int() })][version - 1] as typeof Balance;
  const balances = projection({
    name: 'balances',
    version,
    events,
    tables: {
      balances: table(Row, { primaryKey: 'id', version: isMigrated ? 2 : 1, indexes: { byCents: ['cents'] } }),
    },
    on: {
      Posted(tx, { data: { account: id, memo, cents } }) {
        if (version === 1 && cents < 0) return;
        const total = (tx.balances.get(id)?.cents ?? 0) + cents;
        tx.balances.put({ id, cents: total, ...(version > 1 && { memo }), ...(version > 2 && { last: cents }) });
      },
      Closed: (tx, { data }) => void (version > 1 && tx.balances.delete(data.account)),
    },
  });
  const peaks = projection({
    name: 'peaks',
    sources: { ...balances.tables, accounts },
    tables: {
      peaks: table(z.object({ id: z.string(), cents: z.int(), limit: z.int(), at: z.number() }), { primaryKey: 'id' }),
    },
    on: {
      changes: {
        balances(tx, { after }) {
          if (after === undefined || after.cents <= (tx.peaks.get(after.id)?.cents ?? 0)) return;
          tx.peaks.put({ id: after.id, cents: after.cents, limit: tx.accounts.get(after.id)?.limit ?? 0, at: tx.at });
        },
      },
    },
  });
  const owners = groupBy({
    name: 'owners',
    version,
    of: { accounts },
    where: ({ limit }) => version === 1 || limit > 20,
    by: 'owner',
    measures: { accounts: count(), limit: sum('limit') },
  });
  const postings = pipeline({
    name: 'postings',
    version,
    events,
    tables: { postings: table(z.object({ id: z.string(), n: z.int() }), { primaryKey: 'id' }) },
    pipe: ({ events: all, saved }) =>
      all.pipe(
        ofType('Posted'),
        map(({ data }) => data.account),
        scanBy(
          saved.postings,
          (id) => id,
          (row, id) => ({ id, n: (row?.n ?? 0) + version }),
        ),
      ),
  });
  return [balances, peaks, owners, postings] as const;
}

export interface Release {
  /** 0 for a release without projections. */
  readonly version: number;
  readonly projectionPast?: 'recorded' | 'recomputed';
  readonly rebuild?: 'online';
  readonly readOnly?: boolean;
  readonly keep?: 'all';
  readonly stateHash?: boolean;
  readonly migrate?: object;
}

const inMemory = (version: number) => createStore({ tables, events, projections: projectionsOf(version), keep: 'all' });
type Body = Parameters<ReturnType<typeof inMemory>['transact']>[0];
export type LedgerStore = Awaited<ReturnType<Ledger['open']>>;

/** A log that several releases write, with a record of their transactions. */
export class Ledger {
  readonly warnings: unknown[] = [];
  readonly #random = new TestRandom(7);
  readonly #done = new Map<number, { readonly body: Body; readonly at: number }>();
  #now = Date.UTC(2026, 0, 1);

  constructor(readonly log: () => LogPlan) {}

  open({ version, ...options }: Release) {
    const defined: readonly Projection[] = version === 0 ? [] : projectionsOf(version, options.migrate !== undefined);
    const projections = defined as ReturnType<typeof projectionsOf>;
    const onError = (warning: unknown) => void this.warnings.push(warning);
    return openStore({
      tables,
      events,
      projections,
      log: this.log(),
      keep: { batches: 8 },
      retain: 'all',
      clock: () => this.#now,
      onError,
      projectionPast: 'recomputed',
      ...(options as object),
    });
  }

  /** Lets each release write, and returns the last one's store. */
  async deploy(releases: readonly Release[], batches = 30): Promise<LedgerStore> {
    let store: LedgerStore | undefined;
    for (const release of releases) {
      await store?.close();
      store = await this.open(release);
      await this.write(store, 3);
      await store.waitForRebuilds();
      await this.write(store, batches - 3);
    }
    return store!;
  }

  async write(store: LedgerStore, batches: number): Promise<void> {
    for (let i = 0; i < batches; i++) {
      const body = this.#randomBody();
      const at = (this.#now += 600_000);
      const { offset } = await store.transact(body, { evenEmpty: true });
      this.#done.set(offset, { body, at });
      if (offset % 25 === 0) await store.saveSnapshot();
    }
  }

  /** A new store with the same transactions at the same offsets, and empty batches in place of rebuilds. */
  oracle(version: number, head: number) {
    const store = inMemory(version);
    for (let offset = 1, at = 0; offset <= head; offset++) {
      const done = this.#done.get(offset);
      at = done?.at ?? at;
      store.transact(done?.body ?? (() => undefined), { at, evenEmpty: true });
    }
    return store;
  }

  #randomBody(): Body {
    const account = `a${this.#random.below(4)}`;
    const n = this.#random.below(100);
    return this.#random.pick<Body>([
      (tx) => void tx.emit('Posted', { account, memo: `memo of ${account}`, cents: n }),
      (tx) => void tx.emit('Posted', { account, memo: `memo of ${account}`, cents: n - 60 }),
      (tx) => void tx.accounts.put({ id: account, owner: `a${n % 2}`, limit: n }),
      (tx) => void (n < 50 ? tx.emit('Closed', { account }) : tx.accounts.delete(account)),
    ]);
  }
}

type AnyStore = ReadableStore<Tables>;

/** Expects each asynchronous reader of the past to answer as the oracle does, from the state `from` on. */
export async function expectSamePast(
  store: object,
  oracle: { readonly head: number },
  names = DERIVED,
  from = 0,
): Promise<void> {
  const same = async (what: string, read: (one: AnyStore) => Promise<unknown>) =>
    expect(await read(store as AnyStore), what).toEqual(await read(oracle as AnyStore));
  const rows = (db: View<Tables>) => names.map((name) => [db[name]!.size, ...db[name]!.scan()]);
  const to = oracle.head;
  const random = new TestRandom(to);
  const offsets = Array.from({ length: 8 }, () => from + random.below(to - from + 1));
  await same('concurrent readAt', (one) => Promise.all(offsets.map((offset) => readAt(one, offset, rows))));
  for (let offset = from; offset <= to; offset++) await same(`readAt ${offset}`, (one) => readAt(one, offset, rows));
  for (const [i, offset] of offsets.entries()) {
    await same(`asOf ${offset}`, async (one) => {
      using view = await one.asOf(offset);
      return rows(view);
    });
    await same(`diff ${offset}`, async (one) => new Set(await one.diff(offset, offsets.at(i - 1)!, { tables: names })));
  }
  for (const range of [
    { from: from + 1, to },
    { from: to, to: from + 1 },
  ])
    await same('steps', async (one) => {
      const states = [];
      for await (const { view } of one.steps(range)) states.push(rows(view));
      return states;
    });
  const points = (one: AnyStore, query: (db: View<Tables>) => unknown, options = {}) =>
    lastValueFrom(
      timeline(one, query, { from: from + 1, to, ...options }).pipe(
        map(({ at, value }) => [at, value]),
        toArray(),
      ),
    );
  await same('timeline at intervals', (one) => points(one, rows, { every: '2h' }));
  for (const name of names) {
    await same(`timeline of ${name}`, (one) => points(one, (db) => db[name]!.get('a1')));
    await same(
      `firstWhere of ${name}`,
      async (one) => (await one.firstWhere((db) => db[name]!.size > 1, { from }))?.offset,
    );
    await same(`history of ${name}`, async (one) =>
      (await one.history(name, 'a1', { from: from + 1 })).map(({ offset, before, after }) => [offset, before, after]),
    );
  }
}
