// Reads share what they have folded. That must not hide the state of an operator from a pipeline's later reads.
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { createStore, readAt, table, timeline, type MemoirError } from 'memoir';
import { pipeline, put, scanBy } from 'memoir/folds';
import * as rx from 'rxjs';
import { expect, it } from 'vitest';

const events = { Paid: t.strict({ cents: t.number }) };
const tables = { total: table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' }) };
const common = { name: 'total', events, tables } as const;

function storeWith(payments: readonly number[]) {
  const store = createStore({ events });
  for (const cents of payments) store.transact((tx) => tx.emit('Paid', { cents }));
  return store;
}

const withPlainScan = () =>
  pipeline({
    ...common,
    pipe: ({ events: paid, saved }) =>
      paid.pipe(
        rx.filter(({ data }) => data.cents > 0),
        rx.scan((sum, { data }) => sum + data.cents, 0),
        rx.map((cents) => put(saved.total, { id: '', cents })),
      ),
  });

/** A correct pipeline that counts its inputs and its open subscriptions. */
function counted() {
  const counts = { inputs: 0, subscriptions: 0 };
  const total = pipeline({
    ...common,
    pipe: ({ events: paid, saved }) =>
      paid.pipe(
        rx.tap({
          subscribe: () => counts.subscriptions++,
          next: () => counts.inputs++,
          finalize: () => counts.subscriptions--,
        }),
        scanBy(
          saved.total,
          () => '',
          (row, { data }) => ({ id: '', cents: (row?.cents ?? 0) + data.cents }),
        ),
      ),
  });
  return { counts, projections: [total] as const };
}

it('gives the right sum or reports the state, in any order of reads', async () => {
  const BATCHES = 200;
  const offset = fc.integer({ min: 1, max: BATCHES });
  const read = fc.oneof(offset, fc.tuple(offset, offset));
  const reasonOf = (error: MemoirError) => error.reason;
  const check = fc.asyncProperty(offset, offset, fc.array(read, { minLength: 2 }), async (a, b, reads) => {
    const payments = Array.from({ length: BATCHES }, (_, i) => (i + 1 === a || i + 1 === b ? 1 : 0));
    using store = storeWith(payments);
    const projections = [withPlainScan()] as const;
    for (const one of reads) {
      const [from, to] = [Math.min(...[one].flat()), Math.max(...[one].flat())];
      const sum = payments.slice(0, to).filter(Boolean).length;
      const reading =
        from === to
          ? readAt(store, to, (db) => db.total.get('')?.cents ?? 0, { projections })
          : rx
              .lastValueFrom(timeline(store, (db) => db.total.get('')?.cents ?? 0, { projections, from, to }))
              .then(({ value }) => value);
      expect(await reading.catch(reasonOf)).toBe(sum === 2 ? 'HiddenState' : sum);
    }
  });
  await fc.assert(check, { numRuns: 40 });
});

it('continues the search of an earlier read, even after reads of older states', async () => {
  using store = storeWith(Array.from({ length: 1000 }, () => 1));
  const { counts, projections } = counted();
  const read = (at: number) => readAt(store, at, (db) => db.total.get('')?.cents, { projections });
  for (const at of [900, 500, 300, 100]) expect(await read(at)).toBe(at);
  counts.inputs = 0;
  expect(await read(910)).toBe(910);
  expect(counts.inputs).toBe(2 * 10);
});

it('keeps one subscription between reads, and ends it when the store closes', async () => {
  const store = storeWith(Array.from({ length: 200 }, () => 1));
  const { counts, projections } = counted();
  for (const at of [100, 10, 200, 150]) await readAt(store, at, (db) => db.total.size, { projections });
  expect(counts.subscriptions).toBe(1);
  store.close();
  expect(counts.subscriptions).toBe(0);
});
