// A build checks only samples of its batches: the first 128 inputs, and then each 509th.
import * as t from 'io-ts';
import { createStore, openStore, projection, readAt, table, timeline, type MemoirError } from 'memoir';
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

function filledStore(inputs = INPUTS, mode: 'development' | 'production' = 'development') {
  const store = createStore({ events, mode });
  for (let n = 1; n <= inputs; n++) store.transact((tx) => tx.emit('Counted', { n }));
  return store;
}

async function filledFolder(type: (i: number) => keyof typeof events = () => 'Counted', batches = INPUTS) {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  await using store = await openStore({ events, log });
  await Promise.all(Array.from({ length: batches }, (_, i) => store.transact((tx) => tx.emit(type(i), { n: i + 1 }))));
  return log;
}

describe.each([300, 509, 510])('state in an operator that only input %i shows', (input) => {
  const projections = [withStateAt(input)] as const;

  it('gives the rows of RxJS in the background, or stops the projection', async () => {
    const store = filledStore();
    const building = store.project(projections[0]);
    const outcome = await building.then(
      (built) => built.now().found.get(input)?.previous,
      (error: MemoirError) => error.message.includes('keeps state outside its tables') && 'reported',
    );
    expect(outcome).toBe(input === 509 ? 'reported' : input - 1);
  });

  it('fails readAt and timeline', async () => {
    const store = filledStore();
    const reading = readAt(store, INPUTS, (db) => db.found.size, { projections });
    await expect(reading).rejects.toThrow('keeps state outside its tables');
    const sizes = timeline(store, (db) => db.found.size, { projections, to: INPUTS });
    await expect(rx.lastValueFrom(sizes)).rejects.toThrow('keeps state outside its tables');
  });

  it('makes the store refuse the rows of a rebuild', async () => {
    await using store = await openStore({ events, projections, log: await filledFolder(), onError: () => {} });
    expect(() => store.now().found.get(input)).toThrow(expect.objectContaining({ reason: 'HiddenState' }));
  });
});

it.each([1100, 1527])('fails readAt and timeline in production if only input %i shows state', async (input) => {
  const store = filledStore(1600, 'production');
  const projections = [withStateAt(input)] as const;
  const reading = readAt(store, 1600, (db) => db.found.size, { projections });
  await expect(reading).rejects.toThrow('keeps state outside its tables');
  const sizes = timeline(store, (db) => db.found.size, { projections, to: 1600 });
  await expect(rx.lastValueFrom(sizes)).rejects.toThrow('keeps state outside its tables');
});

const collecting = (options = {}) =>
  pipeline({
    ...common,
    ...options,
    pipe: ({ events: counted, saved }) =>
      counted.pipe(
        rx.filter(({ data }) => data.n === 300),
        rx.takeLast(1),
        rx.map(({ data: { n } }) => put(saved.found, { n, previous: 0 })),
      ),
  });

it('refuses the rows of a rebuild if an operator has collected an input outside the samples', async () => {
  const options = { events, projections: [collecting()], log: await filledFolder(), onError: () => {} } as const;
  await using store = await openStore(options);
  expect(() => store.now().found.size).toThrow(expect.objectContaining({ reason: 'HiddenState' }));
});

describe.each([
  ['keepRows', { keepRows: true }, {}],
  ['scrub: false', {}, { scrub: false }],
  ['scrub: false, in production', {}, { scrub: false, mode: 'production' }],
] as const)('a rebuild that no scrub follows (%s)', (_, ofPipeline, ofStore) => {
  it.each([
    ['keeps state outside its tables', withStateAt(300, ofPipeline)],
    ['after the last input of a batch', collecting(ofPipeline)],
  ])('fails with "%s" for an input outside the samples', async (text, faulty) => {
    const opening = openStore({ events, projections: [faulty], log: await filledFolder(), ...ofStore });
    await expect(opening).rejects.toThrow(text);
  });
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
