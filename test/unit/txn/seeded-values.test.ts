import * as t from 'io-ts';
import { DateTime } from 'luxon';
import { map } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';

import { CURRENT_RULES, json } from '../../../src/core/facade.js';
import { commandOn } from '../../../src/entries/commands.js';
import { count, groupBy, join, pipeline, put } from '../../../src/entries/folds.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { createStore, decideOn, decider, projection, readAt, table } from '../../../src/entries/index.js';
import { CommandInputCoder } from '../../../src/commands/command-input.js';
import type { Warn } from '../../../src/platform/warnings.js';
import { SeededValues } from '../../../src/txn/seeded-values.js';

const events = { Drawn: t.strict({ id: t.number }) };
const tables = { draws: table(t.strict({ id: t.number, at: t.number, number: t.number }), { primaryKey: 'id' }) };

const draw = (id: number) => ({ id, at: Date.now(), number: Math.random() });

const folding = (name = 'draws') =>
  projection({ name, events, tables, on: { Drawn: (tx, { data }) => void tx.draws.put(draw(data.id)) } });

const piping = () =>
  pipeline({
    name: 'draws',
    events,
    tables,
    pipe: (input) => input.events.pipe(map(({ data }) => put(input.saved.draws, draw(data.id)))),
  });

/** A store with three batches of two events, at the times 1000, 2000 and 3000. */
function filled(projections: readonly ReturnType<typeof folding>[], options: object = {}) {
  const errors: unknown[] = [];
  let now = 0;
  const onError = (error: unknown) => void errors.push(error);
  const store = createStore({ events, projections, clock: () => now, onError, ...options });
  for (const id of [0, 2, 4]) {
    now += 1000;
    store.transact((tx) => [tx.emit('Drawn', { id }), tx.emit('Drawn', { id: id + 1 })]);
  }
  now += 1000;
  return { store, errors };
}

const rowsOf = (definition: ReturnType<typeof folding>) => [...filled([definition]).store.now().draws.scan()];

it('keeps its numbers, which stored entries depend on', () => {
  expect(new SeededValues(1, 2, 'draws').random()).toMatchInlineSnapshot(`0.9836005938355492`);
});

describe.each([
  ['a fold', folding],
  ['a pipeline', piping],
])('the clock and Math.random in %s', (_, define) => {
  it("give the batch's time, and another number for each call", () => {
    const rows = rowsOf(define());
    expect(rows.map(({ at }) => at)).toEqual([1000, 1000, 2000, 2000, 3000, 3000]);
    expect(new Set(rows.map(({ number }) => number)).size).toBe(6);
  });

  it('refuses to show transactAsync a number that its batch would not have', async () => {
    const { store } = filled([define()]);
    const reading = store.transactAsync((tx) => Promise.resolve([tx.emit('Drawn', { id: 9 }), tx.draws.get(9)]));
    await expect(reading).rejects.toMatchObject({ cause: { reason: 'ReadAfterWrite' } });
  });

  it('are the same in a second run of a batch, and in a check', () => {
    const { store, errors } = filled([define()], { checkPurity: { every: 1 } });
    store.check();
    expect([[...store.now().draws.scan()], errors]).toEqual([rowsOf(define()), []]);
  });

  it('are the same in a build, and in the recomputed past', async () => {
    const { store } = filled([]);
    const rows = rowsOf(define());
    expect([...(await store.project(define())).now().draws.scan()]).toEqual(rows);
    const past = await readAt(store, 2, (db) => [...db.draws.scan()], { projections: [define()] });
    expect(past).toEqual(rows.slice(0, 4));
  });

  it('are the same when a transaction reads the projection after each event', () => {
    const { store } = filled([define()]);
    const emitAndRead = store.transact((tx) => [6, 7].map((id) => (tx.emit('Drawn', { id }), tx.draws.get(id))));
    expect(emitAndRead.result).toEqual([...store.now().draws.scan()].slice(6));
  });
});

it('gives each projection its own numbers, and leaves those of tx.random() alone', () => {
  expect(rowsOf(folding('other'))).not.toEqual(rowsOf(folding()));
  const drawingAfter = (before: () => unknown) =>
    projection({
      name: 'draws',
      events,
      tables,
      on: { Drawn: (tx, { data }) => void (before(), tx.draws.put({ ...data, at: tx.at, number: tx.random() })) },
    });
  const numbersAfter = (before: () => unknown) => [
    ...filled([drawingAfter(before)], { lineage: 'same' })
      .store.now()
      .draws.scan(),
  ];
  expect(numbersAfter(() => Math.random())).toEqual(numbersAfter(() => {}));
  expect(numbersAfter(() => {})).not.toEqual(rowsOf(folding()));
});

it("gives a decider the time of each event, so that a machine's cache does not change the state", async () => {
  const summing = decider({
    initialState: () => Date.now() + Math.random(),
    evolve: (sum: number, { data }: { type: 'Drawn'; data: { id: number } }) =>
      sum + data.id + Date.now() + Math.random(),
    decide: (id: number) => ({ type: 'Drawn' as const, data: { id } }),
  });
  const add = commandOn({}, events)(t.number, (tx, id) => [decideOn(tx, 'all', summing, id).state, Math.random()]);
  const create = () => createFsm({ tables: {}, events, streamsAsState: true, commands: { add } });
  using warm = create();
  using cold = create();
  const apply = (fsm: typeof warm, index: number) =>
    fsm.apply({ index, term: 1, data: warm.encode('add', index, { at: index * 1000 }) });
  for (const data of warm.setupEntries()) warm.apply({ index: warm.appliedIndex + 1, term: 1, data });
  while (warm.appliedIndex < 100) apply(warm, warm.appliedIndex + 1);
  await cold.restore(warm.snapshot().persist());
  expect(apply(cold, 101)).toEqual({ ...apply(warm, 101), status: 'accepted' });
});

it('gives the upcast of a store the real clock, and warns', () => {
  const warn = vi.fn<Warn>();
  const upcasts = { 1: { codec: t.null, to: () => Date.now() } };
  const definition = commandOn({})(t.number, () => {}, { version: 2, upcasts });
  const coder = new CommandInputCoder('stamp', definition, { codec: json, rules: CURRENT_RULES, warn });
  expect(coder.decode(1, coder.encodeOutput(null, 1))).toBeGreaterThan(1e12);
  expect(warn).toHaveBeenCalledWith('ImpureFunction', { path: 'commands.stamp' }, expect.any(Function));
});

describe('a function that a ready-made projection calls again in later batches', () => {
  const Invoice = t.strict({ id: t.number, customer: t.string, due: t.number });
  type Test = (row: t.TypeOf<typeof Invoice>) => boolean;

  function counting(where: Test) {
    const of = { invoices: table(Invoice, { primaryKey: 'id' }) };
    const open = groupBy({ name: 'open', of, where, by: 'customer', measures: { n: count() } });
    const store = createStore({ tables: of, projections: [open], clock: () => 1000 });
    store.transact((tx) => tx.invoices.insert({ id: 1, customer: 'ada', due: 2000 }));
    return store.now().open.get('ada');
  }

  it.each<readonly [string, Test]>([
    ['Date.now', ({ due }) => due < Date.now()],
    ['new Date()', ({ due }) => new Date(due) > new Date()],
    ['Math.random', () => Math.random() < 0.5],
  ])('is refused if its result depends on %s', (used, where) => {
    expect(() => counting(where)).toThrow(`used ${used}: \`where\` must give the same result`);
  });

  it('may read the clock and discard it, as Luxon does', () => {
    const isIn1970: Test = ({ due }) => DateTime.fromObject({ year: 1970 }, { zone: 'Asia/Tokyo' }).toMillis() < due;
    expect(counting(isIn1970)).toEqual({ customer: 'ada', n: 1 });
  });

  it('is refused in the computed index of a join', () => {
    const indexes = {
      late: { by: (row: t.TypeOf<typeof Invoice>) => [row.due < Date.now() ? 'late' : 'open'] as const },
    };
    const invoices = table(Invoice, { primaryKey: 'id', indexes });
    const states = table(t.strict({ name: t.string }), { primaryKey: 'name' });
    const pairs = join({
      name: 'pairs',
      left: { invoices },
      right: { states },
      on: ['late', 'primaryKey'],
      row: Invoice,
      primaryKey: 'id',
      select: (invoice) => invoice,
    });
    const store = createStore({ tables: { invoices, states }, projections: [pairs], clock: () => 1000 });
    const insert = () => store.transact((tx) => tx.invoices.insert({ id: 1, customer: 'ada', due: 2000 }));
    expect(insert).toThrow('the index late must give the same result');
  });
});
