// Compares readers that select with readers of whole batches, on a random history of two releases with erasures.
import * as fc from 'fast-check';
import { lastValueFrom, toArray } from 'rxjs';
import { expect } from 'vitest';
import * as z from 'zod';

import { event, openStore, table, timeline, type LogPlan } from '../../../src/entries/index.js';
import type { AnyBatch } from '../../../src/log/batch.js';
import type { Store } from '../../random/model/harness/store-types.js';

const Row = z.object({ id: z.string(), n: z.number(), secret: z.string().optional() });
const rows = (options = {}) => table(Row, { primaryKey: 'id', indexes: { byN: ['n'] }, ...options });
const Data = z.object({ n: z.number() });
const Impersonal = event(Data, { personal: [] });

const first = {
  tables: { kept: rows(), migrated: rows(), oldName: rows(), dropped: rows() },
  events: { Kept: Impersonal, Migrated: Impersonal, Dropped: Impersonal },
};
const second = {
  tables: { added: rows(), kept: rows(), migrated: rows(), renamed: rows({ aliases: ['oldName'] }) },
  migrate: { migrated: { 2: (row: z.infer<typeof Row>) => ({ ...row, id: `old ${row.id}` }) } },
  events: {
    Added: Impersonal,
    Kept: Impersonal,
    Migrated: event(Data, { personal: [], migrate: { 2: (_: object, { meta }) => ({ n: meta['step'] as number }) } }),
  },
  drop: ['dropped', 'Dropped'],
};

const write = fc.record({
  kind: fc.constantFrom('put', 'put', 'put', 'put', 'delete', 'emit', 'emit', 'nextId'),
  target: fc.nat(11),
  id: fc.constantFrom('a', 'b', 'c'),
  n: fc.nat(3),
});
const period = fc.record({
  transactions: fc.array(fc.array(write, { minLength: 1, maxLength: 5 }), { minLength: 25, maxLength: 40 }),
  erasure: fc.constantFrom(undefined, {}, { fields: { secret: 'erased' } }),
});
const filter = fc.record({
  tables: fc.subarray(Object.keys(second.tables)),
  events: fc.subarray(Object.keys(second.events)),
});

export const histories = fc.record({
  periods: fc.tuple(period, period),
  filters: fc.array(filter, { minLength: 3, maxLength: 3 }),
  keep: fc.constantFrom({ batches: 3 }, { batches: 1000 }),
});

type ValueOf<A> = A extends fc.Arbitrary<infer Value> ? Value : never;
type History = ValueOf<typeof histories>;

/** Writes a history, and opens the log again with the second release. */
export async function openHistory(log: LogPlan, { periods, keep }: History): Promise<Store> {
  const open = async (release: object) =>
    (await openStore({ ...release, log, keep, retain: 'all' } as never)) as unknown as Store;
  for (const [i, release] of [first, second].entries()) {
    const store = await open(release);
    await writePeriod(store, Object.keys(release.tables), Object.keys(release.events), periods[i]!);
    await store.saveSnapshot();
    await store.close();
  }
  return open(second);
}

async function writePeriod(
  store: Store,
  tables: string[],
  types: string[],
  { transactions, erasure }: ValueOf<typeof period>,
) {
  const transact = async (writes: ValueOf<typeof write>[], step: number) =>
    store.transact(
      (tx) => {
        for (const { kind, target, id, n } of writes) {
          const written = tx[tables[target % tables.length]!]!;
          if (kind === 'put') written.put({ id, n });
          else if (kind === 'delete') written.delete(id);
          else if (kind === 'nextId') tx.nextId(id);
          else tx.emit(types[target % types.length]!, { n }, n === 0 ? {} : { stream: id });
        }
      },
      { meta: { step } },
    );
  const key = `person ${store.head}`;
  for (const n of [1, 2]) await store.transact((tx) => tx['kept']!.put({ id: key, n, secret: `secret of ${key}` }));
  await Promise.all(transactions.map(transact));
  // An erasure cannot vouch for the rows of the dropped table.
  if (erasure !== undefined) await store.erase({ table: 'kept', key }, { ...erasure, keep: ['all:undefined'] });
}

/** The batches of a stream up to the head, and the code of the error that has ended it earlier. */
export async function readStream(store: Store, options: object = {}) {
  const batches: AnyBatch[] = [];
  try {
    for await (const item of store.follow({ from: 1, markers: true, erasures: 'handled', ...options })) {
      if (!('marker' in item)) batches.push(item);
      else if (item.marker === 'caughtUp') break;
    }
    return { batches, code: undefined };
  } catch (error) {
    return { batches, code: (error as { code?: string }).code ?? error };
  }
}

/** @param code the error that ends the streams, if the log is damaged */
export async function compareStreams(store: Store, { filters }: History, code?: string): Promise<void> {
  for (const options of filters) {
    const selected = await readStream(store, options);
    // A stream for a replica decodes whole batches, and then applies the same filter.
    const whole = await readStream(store, { ...options, erasures: 'replicate' });
    expect([selected.code, whole.code]).toEqual([code, code]);
    // The reader of whole batches gives up at the start of the damaged block, and the other may get further.
    const read = code === undefined ? selected.batches : selected.batches.slice(0, whole.batches.length);
    // A decoder that selects also marks a batch if it skips what the release does not define.
    const marked = whole.batches.map((batch, i) => (read[i]?.isFiltered ? { ...batch, isFiltered: true } : batch));
    expect(read).toStrictEqual(marked);
  }
}

type View = ReturnType<Store['now']>;

/** Compares timelines with a fold of the whole batches. */
export async function compareTimelines(store: Store): Promise<void> {
  const { batches } = await readStream(store);
  for (const name of ['kept', 'migrated', 'renamed']) {
    const key = name === 'migrated' ? 'old a' : 'a';
    const state = new Map<unknown, unknown>();
    const expected: { offset: number; value: unknown }[] = [];
    for (const { offset, changes } of batches) {
      for (const change of changes) if (change.table === name) state.set(change.key, change.after?.['n']);
      const value = state.get(key) === 3 ? [...state.values()].filter((n) => n === 0).length : state.get(key);
      if (expected.length === 0 || expected.at(-1)!.value !== value) expected.push({ offset, value });
    }
    // The query switches between one row and an index, for which it needs the old rows of all updates.
    const query = (db: View) => {
      const n = db[name]!.get(key)?.['n'];
      return n === 3 ? [...db[name]!.scan('byN', { prefix: [0] } as never)].length : n;
    };
    const points = timeline(store as never, query as never, { from: 1, to: store.head });
    expect(await lastValueFrom(points.pipe(toArray()))).toMatchObject(expected);
    const found = await store.firstWhere((db) => query(db) === 2);
    expect(found?.batch).toEqual(
      batches.find(({ offset }) => offset === expected.find(({ value }) => value === 2)?.offset),
    );
  }
}
