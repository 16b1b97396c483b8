// A build checks its rows only in samples: the first 128 inputs, and then each 509th. It checks pipelines in all.
import * as t from 'io-ts';
import { createStore, openStore, projection, readAt, table, timeline } from 'memoir';
import { pipeline, put } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import { idle } from '../../../support/async/background-work.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const Numbered = t.strict({ n: t.number });
const events = { Counted: Numbered, Other: Numbered };
const tables = { found: table(t.strict({ n: t.number, previous: t.number }), { primaryKey: 'n' }) };
const common = { name: 'found', events: { Counted: Numbered }, tables } as const;
const INPUTS = 600;
const NO_RETRY = { retry: { times: 0 } };

/** Writes a row only at one input, and only if its subscription has also had the one before. */
const withStateAt = (input: number, options = {}) =>
  pipeline({
    ...common,
    ...options,
    pipe: ({ events: counted, saved }) =>
      counted.pipe(
        rx.map(({ data }) => data.n),
        rx.pairwise(),
        rx.filter(([, n]) => n === input),
        rx.map(([previous, n]) => put(saved.found, { n, previous })),
      ),
  });

function filledStore(inputs = INPUTS) {
  const store = createStore({ events });
  for (let n = 1; n <= inputs; n++) store.transact((tx) => tx.emit('Counted', { n }));
  return store;
}

async function filledFolder(type: (i: number) => keyof typeof events = () => 'Counted', batches = INPUTS) {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  await using store = await openStore({ events, log });
  await Promise.all(Array.from({ length: batches }, (_, i) => store.transact((tx) => tx.emit(type(i), { n: i + 1 }))));
  return log;
}

describe.each([300, 509, 1100])('state in an operator that only input %i shows', (input) => {
  const projections = [withStateAt(input)] as const;
  const inputs = input + 100;
  const hidden = { code: 'ProjectionFailed', reason: 'HiddenState', offset: input };

  it('fails the build of a background projection', async () => {
    await expect(filledStore(inputs).project(projections[0])).rejects.toMatchObject(hidden);
  });

  it('fails readAt and timeline', async () => {
    const store = filledStore(inputs);
    const reading = readAt(store, inputs, (db) => db.found.size, { projections });
    await expect(reading).rejects.toThrow('keeps state outside its tables');
    const sizes = timeline(store, (db) => db.found.size, { projections, to: inputs });
    await expect(rx.lastValueFrom(sizes)).rejects.toThrow('keeps state outside its tables');
  });

  it.each([false, true])('fails a rebuild, with keepRows: %s', async (keepRows) => {
    const log = await filledFolder(undefined, inputs);
    const opening = openStore({ events, projections: [withStateAt(input, { keepRows })], log });
    await expect(opening).rejects.toMatchObject(hidden);
  });

  it('fails the build in a fork', async () => {
    await expect(filledStore(inputs).fork({ tables: {}, events, projections })).rejects.toMatchObject(hidden);
  });
});

it('fails a rebuild if an operator collects an input outside the samples', async () => {
  const collecting = pipeline({
    ...common,
    pipe: ({ events: counted, saved }) =>
      counted.pipe(
        rx.filter(({ data }) => data.n === 300),
        rx.takeLast(1),
        rx.map(({ data: { n } }) => put(saved.found, { n, previous: 0 })),
      ),
  });
  const opening = openStore({ events, projections: [collecting], log: await filledFolder() });
  await expect(opening).rejects.toThrow('after the last input of a batch');
});

it('ends the subscription of a pipeline after its rebuild', async () => {
  let subscriptions = 0;
  const counting = pipeline({
    ...common,
    pipe: ({ events: counted }) =>
      counted.pipe(rx.tap({ subscribe: () => subscriptions++, finalize: () => subscriptions-- }), rx.ignoreElements()),
  });
  const store = await openStore({ events, projections: [counting], log: await filledFolder() });
  await store.close();
  expect(subscriptions).toBe(0);
});

it('gives a fold new tables for each batch, so that it can cache what it has read by their identity', async () => {
  const tablesOfFolds = new Set<object>();
  const sources = { prices: table(Numbered, { primaryKey: 'n' }) };
  const store = createStore({ tables: sources, events });
  for (let n = 1; n <= INPUTS; n++) store.transact((tx) => tx.emit('Counted', { n }));
  const remembering = projection({
    ...common,
    sources,
    on: { Counted: (tx) => void tablesOfFolds.add(tx.prices).add(tx.found) },
  });
  using _ = await store.project(remembering);
  expect(tablesOfFolds.size).toBe(2 * INPUTS);
});

it('keeps the time of a transaction that a fold has kept', async () => {
  const kept: { readonly at: number }[] = [];
  const store = createStore({ events });
  for (let n = 1; n <= INPUTS; n++) store.transact((tx) => tx.emit('Counted', { n }), { at: new Date(1e12 + n) });
  using _ = await store.project(projection({ ...common, on: { Counted: (tx) => void kept.push(tx) } }));
  expect(new Set(kept.map(({ at }) => at)).size).toBe(INPUTS);
});

describe('a row in a build', () => {
  const writing = (input: number, row: object) =>
    projection({
      ...common,
      on: { Counted: (tx, { data: { n } }) => void tx.found.put(n === input ? (row as never) : { n, previous: 0 }) },
    });
  const withGetter = Object.defineProperty({ n: 0 }, 'previous', { get: () => 1, enumerable: true });

  it.each([128, 509])('must not have a getter in the sample %i', async (input) => {
    const store = filledStore();
    await expect(store.project(writing(input, withGetter), NO_RETRY)).rejects.toThrow('is an accessor');
  });

  it('is validated outside the samples, too', async () => {
    const store = filledStore();
    const building = store.project(writing(300, { n: 300, previous: 'none' }), NO_RETRY);
    await expect(building).rejects.toMatchObject({ code: 'ProjectionFailed', offset: 300 });
  });
});

describe('batches without input', () => {
  const BATCHES = 7000;
  const typeOf = (i: number) => (i % 1023 === 0 ? 'Counted' : 'Other');
  const offsets = projection({
    ...common,
    on: { Counted: (tx, { data: { n } }, { offset }) => void tx.found.put({ n, previous: offset }) },
  });
  const expected = [1, 1024, 2047, 3070, 4093, 5116, 6139].map((n) => ({ n, previous: n }));

  it('are skipped in a folder', async () => {
    await using store = await openStore({ events, log: await filledFolder(typeOf, BATCHES) });
    using built = await store.project(offsets);
    expect([built.head, [...built.now().found.scan()]]).toEqual([BATCHES, expected]);
  });

  it('are skipped in the encoded batches in memory', async () => {
    using store = createStore({ events, projections: [offsets] });
    for (let i = 0; i < BATCHES; i++) store.transact((tx) => tx.emit(typeOf(i), { n: i + 1 }));
    await idle();
    await store.rebuild(offsets);
    expect([store.check({ report: true }), [...store.now().found.scan()]]).toEqual([{}, expected]);
  });
});
