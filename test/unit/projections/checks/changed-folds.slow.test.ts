import { readdirSync } from 'node:fs';

import { beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { openStore, planRelease, projection, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { MemoirError } from '../../../../src/platform/errors.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, gross, insertOrders, net, Order, orders, revenue } from '../../../support/projections/revenue.js';

const notes = table(z.object({ id: z.int(), text: z.string() }), { primaryKey: 'id' });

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

const insert = (total: number) => (store: Store) => insertOrders(store, total);

const SKIPPED = [{ reason: 'CheckSkipped', projection: 'revenue', isWarning: true }];
const CHANGED = [{ code: 'Warning', reason: 'ProjectionRepaired', projection: 'revenue', isWarning: true }];

describe('a fold that was changed without its version', () => {
  it('is repaired before the first read, and once', async () => {
    const total = (expected: number) => (store: Store) => expect(store.read(revenue().read as never)).toBe(expected);
    await run(revenue(), insert(2));
    const errors = await run(revenue(gross), total(240));
    expect(errors).toMatchObject(CHANGED);
    expect(errors[0]!.message).toMatch(/stored 200, folded 240.* `keepRows: true`/);
    expect(await run(revenue(gross), total(240))).toEqual([]);
    expect(await run(revenue(), total(200))).toMatchObject(CHANGED);
  });

  it('is repaired if the snapshot is at the head', async () => {
    await run(revenue(), insert(5), { log: fileLog({ dir, snapshotEvery: { batches: 5 } }) });
    expect(readdirSync(dir, { recursive: true }).join()).toMatch(/snapshot/);
    expect(await run(revenue(gross), (store) => expect(store.stats().log.batches).toBe(1))).toMatchObject(CHANGED);
  });

  it('is repaired on a shared log', async () => {
    const medium = new BlockMedium();
    const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'shop' });
    await run(revenue(), insert(3), { log: log(), retain: 'all' });
    expect(await run(revenue(), undefined, { log: log(), retain: 'all' })).toEqual([]);
    expect(await run(revenue(gross), undefined, { log: log(), retain: 'all' })).toMatchObject(CHANGED);
  });

  it('is detected even if many unrelated batches follow its last input', async () => {
    await run(revenue(), async (store) => {
      await store.transact((tx) => tx.emit('Refunded', { net: 5 }));
      await insert(999)(store);
    });
    expect(await run(revenue(net, { fee: 1 }))).toMatchObject(CHANGED);
  });

  it('is repaired after an erasure', async () => {
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.erase({ table: 'orders', key: 2 });
    });
    const options = { tables: { orders, notes }, events, log: fileLog({ dir }), checkProjections: true };
    const plan = await planRelease({ ...options, projections: [revenue(gross)] });
    expect(plan.projections).toMatchObject([{ result: 'different' }]);
    expect(await run(revenue(gross))).toMatchObject(CHANGED);
  });

  it('is not repaired if the projection has keepRows: true', async () => {
    await run(revenue(), insert(3));
    const changed = revenue(gross, { keepRows: true });
    expect(await run(changed, (store) => expect(store.read(changed.read as never)).toBe(300))).toEqual([]);
    const release = { tables: { orders, notes }, events, projections: [changed] };
    const plan = await planRelease({ ...release, log: fileLog({ dir }), checkProjections: true });
    expect(plan).toMatchObject({ warnings: [], changes: [], projections: [{ result: 'skipped' }] });
  });

  it('is repaired if the release also adds a table and an optional field', async () => {
    await run(revenue(), insert(1), { tables: { orders } });
    const source = table(Order.extend({ note: z.string().optional() }), { primaryKey: 'id' }) as never;
    const errors = await run(revenue(gross, { source }), undefined, { tables: { orders: source, notes } });
    expect(errors).toMatchObject(CHANGED);
  });

  it.each<[string, z.ZodObject, object]>([
    ['widens a field', Order.extend({ tax: z.number().nullable() }), {}],
    ['removes a field', Order.omit({ tax: true }), {}],
    ['renames a field', Order.omit({ tax: true }).extend({ vat: z.number() }), { vat: { aliases: ['tax'] } }],
  ])('is repaired if the release also %s', async (change, row, fields) => {
    await run(revenue(), insert(1));
    const source = table(row, { primaryKey: 'id', fields } as never) as never;
    const options = { tables: { orders: source, notes }, retired: change === 'removes a field' ? ['orders.tax'] : [] };
    const doubled = revenue((order) => order.net * 2, { source });
    const { warnings } = await planRelease({ ...options, events, projections: [doubled], log: fileLog({ dir }) });
    expect(warnings).toContainEqual(expect.stringMatching(/is folded again/));
    expect(await run(revenue(net, { source }), undefined, options)).toEqual([]);
  });

  it.each([
    [50, 150],
    [150, 50],
  ])('is repaired if the limit that `where` of groupBy uses goes from %i to %i', async (first, second) => {
    const large = (limit: number) =>
      groupBy({ name: 'large', of: { orders }, by: 'tax', where: (row) => row.net > limit, measures: { n: count() } });
    await run(large(first), insert(2));
    expect(await run(large(second))).toMatchObject([{ reason: 'ProjectionRepaired', projection: 'large' }]);
  });

  it('is a warning of planRelease', async () => {
    await run(revenue(), insert(3));
    const plan = (one: ReturnType<typeof revenue>) =>
      planRelease({ tables: { orders, notes }, events, projections: [one], log: fileLog({ dir }) });
    expect(await plan(revenue(gross))).toMatchObject({
      problems: [],
      warnings: [expect.stringMatching(/is folded again/)],
    });
    expect((await plan(revenue())).warnings).toEqual([]);
  });

  it('leaves the state and its past as they were', async () => {
    const stateOf = async (store: Store) => [store.head, store.stateHash(), [...(await store.asOf(2)).orders.scan()]];
    let state: unknown;
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.transact((tx) => tx.orders.delete(1));
      state = structuredClone(await stateOf(store));
    });
    const modifying = (order: Order): number => (order.id === 2 ? ++order.net : order.net);
    // The row is frozen, so the fold throws.
    const check = async (store: Store) => expect(await stateOf(store)).toEqual(state);
    expect(await run(revenue(modifying), check)).toMatchObject(SKIPPED);
  });
});

describe('a fold over nested values', () => {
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
    const options = { tables: { items }, projections: [labels], log: fileLog({ dir }) };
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
  ])('needs no repair if it depends on the order of keys in %s', async (_, label) => {
    await openWith(label);
    expect((await openWith(label)).errors).toEqual([]);
  });

  it('is repaired if it has changed', async () => {
    await openWith((after) => Object.values(after.options).sort().join());
    const { errors } = await openWith((after) => Object.keys(after.options).sort().join());
    expect(errors).toMatchObject([{ reason: 'ProjectionRepaired' }]);
  });
});

describe('the verification', () => {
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

  it('reports a fold that throws, and repairs one that is impure only once', async () => {
    await run(revenue(), insert(3));
    const failing = revenue(() => JSON.parse('') as number);
    const errors = await run(failing);
    expect(errors).toMatchObject(SKIPPED);
    expect(errors[0]!.message).toMatch(/JSON.* accept all batches.* `keepRows: true`/);
    expect(await run(revenue(Math.random.bind(Math)))).toMatchObject(CHANGED);
  });

  it('reports a fold that throws for a batch after an erasure', async () => {
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.erase({ table: 'orders', key: 2 });
      await insert(1)(store);
    });
    expect(await run(revenue(() => JSON.parse('') as number))).toMatchObject(SKIPPED);
  });

  it('continues after a fold has thrown, and refuses a difference that no build could correct', async () => {
    await run(revenue(), insert(40));
    const picky = (amount: typeof net) =>
      revenue((order) => (order.id < 9 ? (JSON.parse('') as number) : amount(order)));
    expect(await run(picky(net))).toMatchObject(SKIPPED);
    const refusal = { reason: 'FoldChanged', message: expect.stringMatching(/a build would fail.*`keepRows: true`/) };
    await expect(run(picky(gross))).rejects.toMatchObject(refusal);
  });

  it('accepts a projection that was rebuilt with the same version', async () => {
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.rebuild(revenue(gross));
      await insert(1)(store);
    });
    expect(await run(revenue(gross))).toEqual([]);
  });

  it('accepts a projection that an erasure has folded again', async () => {
    await run(revenue(), async (store) => {
      await insert(3)(store);
      await store.erase({ table: 'orders', key: 2 });
      await insert(1)(store);
    });
    expect(await run(revenue())).toEqual([]);
  });

  it("repairs a new field of the projection's table whose default the fold does not give", async () => {
    const seen = (row: z.ZodObject, fields: object) =>
      projection({
        name: 'seen',
        sources: { orders },
        tables: { seen: table(row, { primaryKey: 'id', fields } as never) },
        on: { changes: { orders: (tx, { key }) => void tx.seen.put({ id: key }) } },
      });
    await run(seen(z.object({ id: z.int() }), {}), insert(3));
    const Row = z.object({ id: z.int(), state: z.string().default('new') });
    expect(await run(seen(Row, { state: { default: 'unknown' } }))).toMatchObject([{ reason: 'ProjectionRepaired' }]);
  });
});
