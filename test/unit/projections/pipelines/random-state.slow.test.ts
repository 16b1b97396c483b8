// Random pipelines against plain RxJS on the committed events, through failed transactions, dry runs, restarts and
// erasures. A store that has reported hidden state, or has just opened, must serve no wrong row. A stateless or durable
// pipeline must be right, and never be refused.
import * as t from 'io-ts';
import { event, openStore, projection, table, type MemoirError } from 'memoir';
import { ofType, pipeline, put, scanBy, type DurableOperators } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import { seededRandom } from '../../../../src/txn/seeded-random.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const SEEDS = Array.from({ length: Number(process.env['MEMOIR_SEEDS'] ?? 12) }, (_, i) => i + 1);

const Item = t.strict({ k: t.number, v: t.number });
type Item = t.TypeOf<typeof Item>;
const Sale = t.strict({ k: t.number, v: t.number, who: t.string, name: t.string });
const users = table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' });
const events = {
  Sold: event(Sale, { personal: { table: 'users', key: 'who', fields: { name: 'erased' } } }),
  Priced: event(Item, { personal: [] }),
  Refused: event(t.strict({}), { personal: [] }),
};
const items = table(Item, { primaryKey: 'k' });
const tables = { digests: items, sums: items };

type Input =
  | { type: 'Sold'; data: t.TypeOf<typeof Sale> }
  | { type: 'Priced'; data: Item }
  | { type: 'Refused'; data: object };
/** @param durable undefined for the plain form of an operator */
type Stage = (
  all: rx.Observable<Input>,
  durable: DurableOperators | undefined,
  name: string,
) => rx.MonoTypeOperatorFunction<Item>;
type Flow = (all: rx.Observable<Input>, durable?: DurableOperators) => rx.Observable<Item>;
type Family = 'stateless' | 'stateful' | 'durable';

const sales = (all: rx.Observable<Input>): rx.Observable<Item> =>
  all.pipe(
    ofType('Sold'),
    rx.map(({ data }) => ({ k: data.k, v: data.v + data.name.length })),
  );
const digest = (row: Item | undefined, { k, v }: Item): Item => ({ k, v: ((row?.v ?? 0) * 31 + v + 1) % 1_000_003 });
const add = ([a, b]: readonly [Item, Item]): Item => ({ k: b.k, v: a.v + b.v });

const STATELESS: readonly Stage[] = [
  () => rx.map(({ k, v }) => ({ k, v: (v * 3) % 7 })),
  () => rx.filter(({ v }) => v % 3 !== 0),
  () => rx.mergeMap(({ k, v }) => rx.of({ k, v }, { k: (k + 1) % 3, v: v % 2 })),
  () => (source) => rx.merge(source, source.pipe(rx.filter(({ k }) => k === 0))),
];

const total = (sum: Item, { k, v }: Item): Item => ({ k, v: (sum.v + v) % 101 });
const hasSameKey = (a: Item, b: Item): boolean => a.k === b.k;
const per = ({ k }: Item): number => k;

const STATEFUL: readonly Stage[] = [
  (_, durable, name) => durable?.scan(name, total, { k: 0, v: 0 }) ?? rx.scan(total, { k: 0, v: 0 }),
  (_, durable, name) => rx.pipe(durable?.pairwise<Item>(name) ?? rx.pairwise<Item>(), rx.map(add)),
  (_, durable, name) =>
    durable?.distinctUntilChanged(name, { equals: hasSameKey }) ?? rx.distinctUntilChanged(hasSameKey),
  (all, durable, name) => {
    const prices = all.pipe(
      ofType('Priced'),
      rx.map(({ data }) => data),
    );
    return rx.pipe(
      durable?.withLatestFrom<Item, Item>(name, prices) ?? rx.withLatestFrom<Item, [Item]>(prices),
      rx.map(add),
    );
  },
  (_, durable, name) =>
    rx.pipe(durable?.pairwise(name, { per }) ?? rx.pipe(rx.groupBy(per), rx.mergeMap(rx.pairwise())), rx.map(add)),
];

/** Fails a transaction after the pipeline has run. */
const refusing = projection({
  name: 'refusing',
  sources: { digests: items },
  events,
  tables: { unused: items },
  on: { Refused: () => JSON.parse('') as never },
});

function pipelineOf(flow: Flow, family: Family) {
  return pipeline({
    name: 'random',
    events,
    tables,
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      rx.merge(
        flow(all, family === 'durable' ? durable : undefined).pipe(scanBy(saved.digests, ({ k }) => k, digest)),
        // Correct, but a lasting subscription caches the sums: the likeliest cause of a false alarm.
        sales(all).pipe(
          rx.groupBy(({ k }) => k),
          rx.mergeMap((group) =>
            group.pipe(
              rx.scan((sum, { v }) => sum + v, saved.sums.get(group.key)?.v ?? 0),
              rx.map((v) => put(saved.sums, { k: group.key, v })),
            ),
          ),
        ),
      ),
  });
}

async function trial(seed: number, family: Family) {
  const next = seededRandom(`${seed}`);
  const below = (n: number): number => Math.floor(next() * n);
  const stages = Array.from({ length: below(3) }, () => STATELESS[below(STATELESS.length)]!);
  for (let left = family === 'stateless' ? 0 : 1 + below(2); left > 0; left--)
    stages.splice(below(stages.length + 1), 0, STATEFUL[below(STATEFUL.length)]!);
  const flow: Flow = (all, durable) =>
    stages.reduce((source, stage, i) => source.pipe(stage(all, durable, `stage${i}`)), sales(all));

  const reasons: unknown[] = [];
  const options = {
    tables: { users },
    events,
    projections: [pipelineOf(flow, family), refusing],
    retain: 'all',
    stateHash: true,
    clock: () => 1,
    onError: (error: unknown) => void reasons.push((error as MemoirError).reason),
  } as const;
  const dir = testFolder();
  const open = () => openStore({ ...options, log: fileLog({ dir, fsync: 'never' }) });
  let store = await open();
  await store.transact((tx) => ['u0', 'u1', 'u2'].map((id) => tx.users.insert({ id, name: 'Somebody' })));

  const committed: Input[] = [];
  let [failures, refusedReads] = [0, 0];
  let hash: unknown;
  let isOpen = true;
  /** Returns false if hidden state has failed the transaction. */
  const succeeds = async (transact: () => unknown): Promise<boolean> => {
    try {
      await transact();
      return true;
    } catch (error) {
      if ((error as MemoirError).reason !== 'HiddenState') throw error;
      failures++;
      return false;
    }
  };
  const checkRows = (): void => {
    const input = new rx.Subject<Input>();
    const expected = new Map<number, Item>();
    flow(input).subscribe((item) => expected.set(item.k, digest(expected.get(item.k), item)));
    for (const one of committed) input.next(one);
    try {
      const found = store.read((db) => new Map(Array.from(db.digests.scan(), (row) => [row.k, { ...row }])));
      expect(found, `seed ${seed}`).toEqual(expected);
    } catch (error) {
      if ((error as MemoirError).reason !== 'HiddenState') throw error;
      refusedReads++;
    }
  };
  /** Returns false if hidden state keeps the store from opening. */
  const reopens = async (): Promise<boolean> => {
    hash = store.stateHash();
    await store.close();
    const hasOpened = await succeeds(async () => (store = await open()));
    if (hasOpened) checkRows();
    else refusedReads++;
    return hasOpened;
  };
  const draw = (): Input =>
    below(4) === 0
      ? { type: 'Priced', data: { k: 0, v: below(5) } }
      : { type: 'Sold', data: { k: below(3), v: below(5), who: `u${below(3)}`, name: 'Somebody' } };
  for (let step = 0; step < 40 && isOpen; step++) {
    const batch = Array.from({ length: 1 + below(2) }, draw);
    const emit = (tx: { emit(type: never, data: never): unknown }): void => {
      for (const { type, data } of batch) tx.emit(type as never, data as never);
    };
    const action = below(40);
    if (action < 4) await succeeds(() => store.with(emit));
    else if (action < 8) {
      batch.push({ type: 'Refused', data: {} });
      await expect(store.transact(emit)).rejects.toThrow(/refusing|keeps state/);
    } else if (action < 10) isOpen = await reopens();
    else if (action < 12) {
      const who = `u${below(3)}`;
      await store.erase({ table: 'users', key: who }, { fields: { name: 'erased' }, keep: ['event:Sold.name'] });
      for (const one of committed)
        if (one.type === 'Sold' && one.data.who === who) one.data = { ...one.data, name: 'erased' };
    } else if (await succeeds(() => store.transact(emit))) committed.push(...batch);
    else checkRows();
    if (family !== 'stateful') checkRows();
  }
  if (isOpen) await reopens();
  await store.close();
  return {
    failures,
    refusedReads,
    reports: reasons.filter((reason) => reason === 'HiddenState').length,
    hash,
  };
}

describe('a random pipeline', () => {
  it(
    'with state has the right rows, or is refused',
    async () => {
      const results = [];
      for (const seed of SEEDS) results.push(await trial(seed, 'stateful'));
      const failed = results.filter(({ failures }) => failures > 0);
      expect(failed.length).toBeGreaterThan(0.75 * SEEDS.length);
      expect(failed.some(({ refusedReads }) => refusedReads > 0)).toBe(true);
    },
    10_000 * SEEDS.length,
  );

  it.each(['stateless', 'durable'] as const)(
    'that is %s is right, and is never refused',
    async (family) => {
      const quiet = { failures: 0, refusedReads: 0, reports: 0 };
      for (const seed of SEEDS) expect(await trial(seed, family), `seed ${seed}`).toMatchObject(quiet);
    },
    10_000 * SEEDS.length,
  );
});
