import * as t from 'io-ts';
import { createStore, openStore, readSnapshot, table } from 'memoir';
import { pipeline, put, type DurableOperators } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { olderRules } from '../../../support/stores/older-rules.js';

type Accumulator = (state: never, value: string, index: number) => unknown;
type Scan = (durable: DurableOperators) => rx.OperatorFunction<string, unknown>;

const events = { Viewed: t.strict({ page: t.string }) };
const tables = { results: table(t.strict({ offset: t.number, text: t.string }), { primaryKey: 'offset' }) };
const PAGES = ['shop', 'news', '10', 'constructor', 'news', '9', 'blog', 'shop'];
const textOf = (state: unknown) => JSON.stringify(state, (_, value: unknown) => (value === undefined ? '?' : value));
const scanOf =
  (accumulator: Accumulator, seed: unknown, options = {}): Scan =>
  (durable) =>
    durable.scan('state', accumulator as never, seed, options);

function viewsOf(scan: Scan) {
  return pipeline({
    name: 'views',
    events,
    tables,
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      all.pipe(
        rx.map(({ data }) => data.page),
        scan(durable),
        rx.catchError(() => rx.EMPTY),
        rx.map((state) => put(saved.results, { offset: saved.results.size, text: textOf(state) })),
      ),
  });
}

function storeOf(scan: Scan, options = {}) {
  const store = createStore({ events, projections: [viewsOf(scan)], ...options });
  return {
    store,
    view: (...pages: readonly string[]) => store.transact((tx) => pages.map((page) => tx.emit('Viewed', { page }))),
    texts: () => Array.from(store.now().results.scan(), ({ text }) => text),
  };
}

type Viewed = ReturnType<typeof storeOf>;

async function continued({ store }: Viewed, scan: Scan): Promise<Viewed> {
  const next = storeOf(scan);
  await next.store.restore(await readSnapshot(await store.snapshot().toBytes()));
  return next;
}

const lastThree = (seen: object, page: string) => Object.fromEntries([...Object.entries(seen), [page, 1]].slice(-3));
const numbered = (text: string, page: string, index: number) => `${text}${index}${page}`;
type Fields = Record<string, unknown>;

it.each<[string, Accumulator, () => unknown]>([
  ['the index', numbered, () => ''],
  ['the index as a rest parameter', (...all: [string, string, number]) => numbered(...all), () => ''],
  [
    'the index with a default',
    // oxlint-disable-next-line typescript/no-useless-default-assignment -- it hides the parameter from `length`
    (text: string, page, index = 0) => `${text}${index === 2 ? '!' : page}`,
    () => '',
  ],
  [
    'a shallow copy of a state whose list it has modified',
    (state: { pages: string[] }, page) => (state.pages.push(page), { ...state }),
    () => ({ pages: [] }),
  ],
  [
    'a shallow copy of a list whose item it has modified',
    (state: [{ n: number }]) => (state[0].n++, [...state]),
    () => [{ n: 0 }],
  ],
  [
    'an object that the state holds twice',
    (state: { pages: Record<string, { n: number }>; first?: object }, page) => {
      (state.pages[`at ${page}`] ??= { n: 0 }).n++;
      state.first ??= state.pages[`at ${page}`]!;
      return state;
    },
    () => ({ pages: {} }),
  ],
  [
    'a list and a date that the seed holds twice',
    (state: { z: [string[], Date] }, page) => {
      state.z[1].setTime(state.z[0].push(page));
      return state;
    },
    (list: string[] = [], date = new Date(0)) => ({ z: [list, date], a: { date, list } }),
  ],
  [
    'equal objects that are not the same',
    (state: { a: object; b: object }) => ({
      a: state.b,
      b: state.a === state.b ? {} : state.b,
      same: state.a === state.b,
    }),
    () => ({ a: {}, b: {} }),
  ],
  ['the order of keys', lastThree, () => ({})],
  [
    'the order of the seed',
    (state: Fields, page) => ({ ...state, m: page }),
    () => ({ z: 1, m: 2, a: { y: 1, b: 2 } }),
  ],
  ['an order against the seed', ({ z, a }: Fields) => ({ a: z, z: a }), () => ({ z: 1, a: { y: 1, b: 2 } })],
  [
    'nested orders',
    (list: object[], page) => [...list, { z: lastThree(list.at(-1) ?? {}, page), [page]: 1 }],
    () => [],
  ],
  ['undefined properties', (state: Fields, page) => ({ ...state, [page]: page in state ? 1 : undefined }), () => ({})],
  ['a lost property of the seed', (state: Fields) => ('a' in state ? {} : { a: undefined }), () => ({ a: undefined })],
  [
    'a seed without a prototype',
    (counts: Record<string, number>, page) => Object.assign(counts, { [page]: (counts[page] ?? 0) + 1 }),
    () => Object.create(null) as unknown,
  ],
])('gives the results of RxJS, also after each restart: %s', async (_, accumulator, seed) => {
  const expected: string[] = [];
  rx.from(PAGES)
    .pipe(rx.scan(accumulator as never, seed()), rx.map(textOf))
    .subscribe((text) => expected.push(text));
  const scan = scanOf(accumulator, seed());
  const running = storeOf(scan);
  let restarted = storeOf(scan);
  running.view(...PAGES.slice(0, 3));
  for (const page of PAGES.slice(3)) running.view(page);
  for (const page of PAGES) {
    restarted = await continued(restarted, scan);
    restarted.view(page);
  }
  expect([running.texts(), restarted.texts()]).toEqual([expected, expected]);
  running.store.check();
});

it('counts the index for each key', () => {
  const { view, texts } = storeOf(scanOf(numbered, '', { per: (page: string) => page }));
  for (const page of 'aba') view(page);
  expect(texts()).toEqual(['"0a"', '"0b"', '"0a1a"']);
});

it('does not record that two versions of a row share an object, which only those in memory do', () => {
  const tags = ['a'];
  const scan: Scan = (durable) =>
    rx.pipe(
      rx.map(() => ({ before: { tags }, after: { tags } })),
      durable.scan('state', (_: unknown, change) => change, null),
    );
  const { view, store } = storeOf(scan);
  view('a');
  const state = store.lastBatch()!.changes.find(({ table: name }) => (name as string) === 'viewsState')!.after;
  expect(Object.keys((state as unknown as { state: object }).state).sort()).toEqual(['index', 'orders', 'value']);
});

it('refuses a call without a seed', () => {
  const { view } = storeOf((durable) => Reflect.apply(durable.scan, undefined, ['state', numbered]) as never);
  expect(() => view('a')).toThrow('durable.state: needs a seed');
});

it('refuses a cyclic state', () => {
  const { view } = storeOf(scanOf((state: Fields) => Object.assign(state, { state }), {}));
  expect(() => view('a')).toThrow('the state of the durable operator "state"');
});

describe('under the rules of 0.12', () => {
  function viewed(scan: Scan): Viewed {
    const old = storeOf(scan, olderRules({}));
    for (const page of ['c', 'b', 'a']) old.view(page);
    return old;
  }

  it('sorts the keys, and its state continues under the current rules', async () => {
    const scan = scanOf(lastThree, {});
    const next = await continued(viewed(scan), scan);
    for (const page of ['e', 'd', 'f']) next.view(page);
    const keys = next.texts().map((text) => Object.keys(JSON.parse(text) as object).join(''));
    expect(keys).toEqual(['c', 'cb', 'bca', 'bce', 'ced', 'edf']);
  });

  it('passes no index, so that its state is refused if the accumulator uses one', async () => {
    const scan = scanOf(numbered, '');
    const next = await continued(viewed(scan), scan);
    expect(next.texts()[0]).toBe('"undefinedc"');
    expect(() => next.view('d')).toThrow('uses the index, which a state from memoir 0.12 lacks');
  });

  it.each([
    ['is verified without its index', (text: string, page: string) => text + page, '"cbad"', 0],
    ['is repaired if the accumulator uses the index', numbered, '"0c1b2a3d"', 1],
  ])('has a state that %s', async (_, accumulator, last, repairs) => {
    const errors: unknown[] = [];
    const dir = testFolder();
    const projections = [viewsOf(scanOf(accumulator, ''))];
    const open = (more = {}) =>
      openStore({ events, projections, log: fileLog({ dir }), onError: (error) => errors.push(error), ...more });
    const old = await open(olderRules({}));
    for (const page of 'cba') await old.transact((tx) => tx.emit('Viewed', { page }));
    await old.close();
    await using store = await open();
    await store.transact((tx) => tx.emit('Viewed', { page: 'd' }));
    expect([store.now().results.get(3)?.text, errors.length]).toEqual([last, repairs]);
    store.check();
  });
});
