import * as t from 'io-ts';
import { createStore, readSnapshot, table } from 'memoir';
import { pipeline, put, type DurableOperators } from 'memoir/folds';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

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

function storeOf(scan: Scan, options = {}) {
  const views = pipeline({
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
  const store = createStore({ events, projections: [views], ...options });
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

it('refuses an index with a default when it is used, even if the pipeline catches errors', () => {
  const addIndex = (sum: number, _: string, index = 0) => sum + index;
  const { view, store } = storeOf(scanOf(addIndex, 0));
  view('a');
  expect(() => view('b')).toThrow('Declare `index` as its third parameter, without a default');
  expect(store.head).toBe(1);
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

  it('passes no index, so that its state is refused if the accumulator takes one', async () => {
    const scan = scanOf(numbered, '');
    const next = await continued(viewed(scan), scan);
    expect(next.texts()[0]).toBe('"undefinedc"');
    expect(() => next.view('d')).toThrow('needs an index that its state lacks');
  });
});
