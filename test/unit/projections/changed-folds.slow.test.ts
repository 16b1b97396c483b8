import { readdirSync } from 'node:fs';

import { beforeEach, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';

import { count, groupBy } from '../../../src/entries/folds.js';
import { openStore, planRelease, projection, table, valueProjection } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import type { MemoirError } from '../../../src/platform/errors.js';
import { platform } from '../../../src/platform/platform.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';

const Order = z.object({ id: z.int(), net: z.number(), tax: z.number() });
type Order = z.infer<typeof Order>;
const orders = table(Order, { primaryKey: 'id' });
const notes = table(z.object({ id: z.int(), text: z.string() }), { primaryKey: 'id' });
const events = { Refunded: z.object({ net: z.number() }) };

const net = (order: Order): number => order.net;
const gross = (order: Order): number => order.net + order.tax;

/** The text of its folds is the same whatever it is given. */
const revenue = (amount = net, { version = 1, fee = 0, source = orders } = {}) =>
  valueProjection({
    name: 'revenue',
    version,
    sources: { orders: source },
    events,
    value: z.number(),
    initial: 0,
    on: {
      changes: {
        orders: (sum, { before, after }) => sum + (after ? amount(after) : 0) - (before ? amount(before) : 0),
      },
      Refunded: (sum, { data }) => sum - data.net - fee,
    },
  });

// The search for a changed fold ends after 100 ms, and a busy machine can need longer.
beforeEach(() => {
  const elapsed = vi.spyOn(platform, 'elapsed').mockReturnValue(platform.elapsed());
  return () => elapsed.mockRestore();
});

let dir: string;
beforeEach(() => void (dir = testFolder()));

const open = (given: object, onError: (error: unknown) => void) =>
  openStore({ tables: { orders, notes }, events, log: fileLog({ dir }), stateHash: true, onError, ...given });
type Store = Awaited<ReturnType<typeof open>>;

/** Opens the log with a projection, does some work, and returns what `onError` has got. */
async function run(one: object, work?: (store: Store) => unknown, options: object = {}): Promise<MemoirError[]> {
  const errors: unknown[] = [];
  const store = await open({ projections: [one], ...options }, (error) => errors.push(error));
  await work?.(store);
  await store.close();
  return errors as MemoirError[];
}

const insert = (total: number) => async (store: Store) => {
  const first = store.head + 1;
  const one = (id: number) => store.transact((tx) => tx.orders.insert({ id, net: 100, tax: 20 }));
  await Promise.all(Array.from({ length: total }, (_, i) => one(first + i)));
};

const CHANGED = [{ code: 'ProjectionStale', reason: 'FoldChanged', projection: 'revenue', isWarning: true }];

describe('a fold that was changed without its version', () => {
  it.each(['development', 'production'])('is reported in %s, until the version is raised', async (mode) => {
    await run(revenue(), insert(1), { mode });
    const errors = await run(revenue(gross), insert(1), { mode });
    expect(errors).toMatchObject(CHANGED);
    expect(errors[0]!.message).toMatch(/batch 1 .* raise `version`/);
    expect(await run(revenue(gross), undefined, { mode })).toMatchObject(CHANGED);
    expect(await run(revenue(gross, { version: 2 }), insert(1), { mode })).toEqual([]);
    expect(await run(revenue(gross, { version: 2 }), undefined, { mode })).toEqual([]);
  });

  it('is reported if the snapshot is at the head', async () => {
    await run(revenue(), insert(5), { log: fileLog({ dir, snapshotEvery: { batches: 5 } }) });
    expect(readdirSync(dir, { recursive: true }).join()).toMatch(/snapshot/);
    expect(await run(revenue(gross), (store) => expect(store.stats().log.batches).toBe(0))).toMatchObject(CHANGED);
  });

  it('is reported on a shared log', async () => {
    const medium = new BlockMedium();
    const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'shop' });
    await run(revenue(), insert(3), { log: log() });
    expect(await run(revenue(), undefined, { log: log() })).toEqual([]);
    expect(await run(revenue(gross), undefined, { log: log() })).toMatchObject(CHANGED);
  });

  it('is detected even if many unrelated batches follow its last input, up to a limit', async () => {
    await run(revenue(), async (store) => {
      await store.transact((tx) => tx.emit('Refunded', { net: 5 }));
      await insert(255)(store);
    });
    expect(await run(revenue(net, { fee: 1 }), insert(1))).toMatchObject([{ ...CHANGED[0], offset: 1 }]);
    expect(await run(revenue(net, { fee: 1 }))).toEqual([]);
  });

  it('is reported if the release also adds a table and an optional field', async () => {
    await run(revenue(), insert(1), { tables: { orders } });
    const source = table(Order.extend({ note: z.string().optional() }), { primaryKey: 'id' }) as never;
    const errors = await run(revenue(gross, { source }), undefined, { tables: { orders: source, notes } });
    expect(errors).toMatchObject(CHANGED);
  });

  it.each<[string, z.ZodObject, object]>([
    ['widens a field', Order.extend({ tax: z.number().nullable() }), {}],
    ['removes a field', Order.omit({ tax: true }), {}],
    ['renames a field', Order.omit({ tax: true }).extend({ vat: z.number() }), { vat: { aliases: ['tax'] } }],
  ])('is reported if the release also %s', async (_, row, fields) => {
    await run(revenue(), insert(1));
    const source = table(row, { primaryKey: 'id', fields } as never) as never;
    const options = { tables: { orders: source, notes } };
    const doubled = revenue((order) => order.net * 2, { source });
    const { warnings } = await planRelease({ ...options, events, projections: [doubled], log: fileLog({ dir }) });
    expect(warnings).toContainEqual(expect.stringMatching(/raise `version`/));
    expect(await run(revenue(net, { source }), undefined, options)).toEqual([]);
  });

  it.each([
    [50, 150],
    [150, 50],
  ])('is reported if the limit that `where` of groupBy uses goes from %i to %i', async (first, second) => {
    const large = (limit: number) =>
      groupBy({ name: 'large', of: { orders }, by: 'tax', where: (row) => row.net > limit, measures: { n: count() } });
    await run(large(first), insert(2));
    expect(await run(large(second))).toMatchObject([{ reason: 'FoldChanged', projection: 'large' }]);
  });

  it('is a warning of planRelease', async () => {
    await run(revenue(), insert(3));
    const plan = (one: ReturnType<typeof revenue>) =>
      planRelease({ tables: { orders, notes }, events, projections: [one], log: fileLog({ dir }) });
    expect(await plan(revenue(gross))).toMatchObject({ problems: [], warnings: [expect.stringMatching(/`version`/)] });
    expect((await plan(revenue())).warnings).toEqual([]);
  });

  it('leaves the state and its past as they were', async () => {
    const stateOf = (store: Store) => [store.head, store.stateHash(), [...store.asOf(2).orders.scan()]];
    let state: unknown;
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.transact((tx) => tx.orders.delete(1));
      state = structuredClone(stateOf(store));
    });
    const modifying = (order: Order): number => (order.id === 2 ? ++order.net : order.net);
    const errors = await run(revenue(modifying), (store) => expect(stateOf(store)).toEqual(state), {
      mode: 'production',
    });
    expect(errors).toMatchObject(CHANGED);
  });
});

describe.each(['development', 'production'])('an unchanged fold over nested values, in %s', (mode) => {
  const Item = z.object({ id: z.int(), title: z.string(), at: z.date(), options: z.record(z.string(), z.string()) });
  type Item = z.infer<typeof Item>;
  const items = table(Item, { primaryKey: 'id' });
  const item: Item = { id: 1, title: 'a', at: new Date(0), options: { size: 'L', color: 'red' } };
  type Label = (after: Item, before: Item | undefined, stored: Item) => string;

  async function openWith(label: Label) {
    const labels = projection({
      name: 'labels',
      version: 1,
      sources: { items },
      tables: { labels: table(z.object({ id: z.int(), text: z.string() }), { primaryKey: 'id' }) },
      on: {
        changes: {
          items: (tx, { key, before, after }) =>
            void tx.labels.put({ id: key, text: label(after!, before, [...tx.items.scan()][0]!) }),
        },
      },
    });
    const errors: unknown[] = [];
    const options = { tables: { items }, projections: [labels], log: fileLog({ dir }), mode: mode as never };
    await using store = await openStore({ ...options, onError: (error) => errors.push(error) });
    if (store.head === 0) {
      await store.transact((tx) => tx.items.insert(item));
      await store.transact((tx) => tx.items.update(1, { title: 'b' }));
      await store.transact((tx) => tx.items.put({ ...item, title: 'c' }));
    }
    return { errors };
  }

  it.each<[string, Label]>([
    ['its input', (after) => Object.values(after.options).join()],
    ['a row that it reads', (_, __, stored) => Object.values(stored.options).join()],
  ])('is not reported if it lists a record of %s', async (_, label) => {
    await openWith(label);
    expect((await openWith(label)).errors).toEqual([]);
  });

  it('is not reported if it compares fields with !==', async () => {
    const edited: Label = (after, before) =>
      (['title', 'at', 'options'] as const).filter((name) => before?.[name] !== after[name]).join();
    await openWith(edited);
    expect((await openWith(edited)).errors).toEqual([]);
  });

  it('is distinguished from a changed fold that also lists a record', async () => {
    await openWith((after) => Object.values(after.options).sort().join());
    const { errors } = await openWith((after) => Object.keys(after.options).sort().join());
    expect(errors).toMatchObject([{ reason: 'FoldChanged' }]);
  });
});

describe('the check for changed folds', () => {
  it('runs each fold on at most 16 batches', async () => {
    await run(revenue(), insert(100));
    const amount = vi.fn<typeof net>(net);
    expect(await run(revenue(amount))).toEqual([]);
    expect(amount).toHaveBeenCalledTimes(16);
  });

  it('accepts other code with the same results, except for rounding errors', async () => {
    await run(
      revenue((order) => order.net * 0.07),
      insert(3),
    );
    expect(await run(revenue(({ net: n }) => (n * 7) / 100))).toEqual([]);
  });

  it('shows a fold its sources and its own tables as they were at each batch', async () => {
    const ranks = projection({
      name: 'ranks',
      sources: { orders, notes },
      tables: { ranks: table(z.object({ id: z.int(), seen: z.array(z.number()) }), { primaryKey: 'id' }) },
      on: {
        changes: {
          orders(tx, { key }) {
            tx.ranks.put({ id: key, seen: [[...tx.orders.scan()].length, tx.notes.size, tx.ranks.size, tx.random()] });
          },
        },
      },
    });
    await run(ranks, async (store) => {
      await insert(3)(store);
      await store.transact((tx) => tx.notes.insert({ id: 1, text: '' }));
      await store.transact((tx) => tx.orders.delete(2));
    });
    expect(await run(ranks)).toEqual([]);
  });

  it('ignores folds that throw or are impure', async () => {
    await run(revenue(), insert(3));
    const production = { mode: 'production' };
    expect(await run(revenue(() => JSON.parse('') as number))).toEqual([]);
    expect(await run(revenue(Math.random.bind(Math)), undefined, production)).toEqual([]);
    const today = (): number => new Date().getUTCDate();
    expect(await run(revenue(today), undefined, production)).toEqual([]);
  });

  it('does not go back beyond a rebuild', async () => {
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.rebuild(revenue(gross));
      await insert(1)(store);
    });
    expect(await run(revenue(gross))).toEqual([]);
  });

  it('does not go back beyond an erasure', async () => {
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.erase({ table: 'orders', key: 2 });
      await insert(1)(store);
    });
    expect(await run(revenue())).toEqual([]);
  });

  it('skips batches written before a field of the source table was renamed', async () => {
    const keyLength = (order: Order): number => Object.keys(order).join().length;
    await run(revenue(keyLength), insert(3));
    const Renamed = z.object({ id: z.int(), net: z.number(), salesTax: z.number() });
    const source = table(Renamed, { primaryKey: 'id', fields: { salesTax: { aliases: ['tax'] } } }) as never;
    expect(await run(revenue(keyLength, { source }), undefined, { tables: { orders: source, notes } })).toEqual([]);
  });

  it("skips batches written before a field with a default was added to the projection's table", async () => {
    const seen = (row: z.ZodObject, fields: object) =>
      projection({
        name: 'seen',
        sources: { orders },
        tables: { seen: table(row, { primaryKey: 'id', fields } as never) },
        on: { changes: { orders: (tx, { key }) => void tx.seen.put({ id: key }) } },
      });
    await run(seen(z.object({ id: z.int() }), {}), insert(3));
    const Row = z.object({ id: z.int(), state: z.string().default('new') });
    expect(await run(seen(Row, { state: { default: 'unknown' } }))).toEqual([]);
  });
});
