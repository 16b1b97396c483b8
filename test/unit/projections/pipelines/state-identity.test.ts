import * as t from 'io-ts';
import { createStore, openStore, readSnapshot, table } from 'memoir';
import { pipeline, put, type DurableOperators } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import * as rx from 'rxjs';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { tableIn } from '../../../support/state-machines/untyped-reads.js';
import { olderRules } from '../../../support/stores/older-rules.js';

interface Bid {
  readonly who: string;
  readonly cents: number;
}
interface Operators {
  scan<S>(this: void, reducer: (state: S, bid: Bid) => S, seed: S): rx.OperatorFunction<Bid, S>;
  pairwise(this: void): rx.OperatorFunction<Bid, [Bid, Bid]>;
  distinct(this: void, equals: (a: Bid, b: Bid) => boolean): rx.OperatorFunction<Bid, Bid>;
}
type Idiom = (operators: Operators) => rx.OperatorFunction<Bid, unknown>;

const NO_BID: Bid = { who: '', cents: 99 };
const HIGH: Bid = { who: 'high', cents: 1000 };
const LOW: Bid = { who: 'low', cents: 1 };
const BIDS = [50, 60, 300, 200, 300, 400, 0, 10, 99, 500].map((cents, i) => ({
  who: cents === 99 ? '' : `b${i}`,
  cents,
}));
const highest = (best: Bid, bid: Bid) => (bid.cents === 0 ? NO_BID : bid.cents > best.cents ? bid : best);
const isChange = rx.map(([a, b]: Bid[]) => a !== b);

const IDIOMS: Record<string, Idiom> = {
  'a state with the seed': ({ scan }) =>
    rx.pipe(
      scan(highest, NO_BID),
      rx.map((best) => best === NO_BID),
    ),
  'a state with the seed, in the reducer': ({ scan }) =>
    scan((best: Bid, bid: Bid) => (best === NO_BID ? bid : highest(best, bid)), NO_BID),
  'a copy of the seed with the seed': ({ scan }) =>
    rx.pipe(
      scan((best: Bid, bid: Bid) => (bid.cents === 99 ? bid : highest(best, bid)), NO_BID),
      rx.map((best) => best === NO_BID),
    ),
  'two states': ({ scan, pairwise }) => rx.pipe(scan(highest, NO_BID), pairwise(), isChange),
  'two equal copies': ({ scan, pairwise }) =>
    rx.pipe(
      scan((best: Bid) => ({ ...best }), NO_BID),
      pairwise(),
      isChange,
    ),
  'two constants': ({ scan, pairwise }) =>
    rx.pipe(
      scan((_: Bid, bid: Bid) => (bid.cents > 100 ? HIGH : LOW), NO_BID),
      pairwise(),
      isChange,
    ),
  'two equal inputs': ({ scan, pairwise }) =>
    rx.pipe(
      rx.map(() => ({ ...HIGH })),
      scan((_: Bid, bid: Bid) => bid, NO_BID),
      pairwise(),
      isChange,
    ),
  'the previous state with the seed': ({ scan, pairwise }) =>
    rx.pipe(
      scan(highest, NO_BID),
      pairwise(),
      rx.map(([a]) => a === NO_BID),
    ),
  'parts of two states': ({ scan, pairwise }) =>
    rx.pipe(
      scan(
        ({ best, n }: { best: Bid; n: number }, bid: Bid) => ({ best: bid.cents > best.cents ? bid : best, n: n + 1 }),
        { best: NO_BID, n: 0 },
      ),
      rx.map(({ best }) => best),
      pairwise(),
      isChange,
    ),
  'two states, in distinctUntilChanged': ({ scan, distinct }) =>
    rx.pipe(
      scan(highest, NO_BID),
      distinct((a: Bid, b: Bid) => a === b),
    ),
};

const events = { Bid: t.strict({ who: t.string, cents: t.number }) };
const tables = { results: table(t.strict({ no: t.number, text: t.string }), { primaryKey: 'no' }) };
const operatorsOf = (durable: DurableOperators): Operators => ({
  scan: (reducer, seed) => durable.scan('best', reducer, seed),
  pairwise: () => durable.pairwise('pair'),
  distinct: (equals) => durable.distinctUntilChanged('distinct', { equals }),
});

function optionsOf(idiom: Idiom, version = 1) {
  const results = pipeline({
    name: 'results',
    version,
    events,
    tables,
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      all.pipe(
        rx.map(({ data }) => data),
        idiom(operatorsOf(durable)),
        rx.map((value) =>
          put(saved.results, { no: saved.results.size, text: JSON.stringify(value, ['cents', 'who']) }),
        ),
      ),
  });
  return { events, projections: [results] } as const;
}

const resultsOf = (store: { now(): object }) =>
  Array.from(tableIn(store.now(), 'results').scan(), ({ text }) => JSON.parse(text as string) as unknown);

function ofRxjs(idiom: Idiom): unknown[] {
  const values: unknown[] = [];
  const operators = { scan: rx.scan, pairwise: rx.pairwise, distinct: rx.distinctUntilChanged } as Operators;
  rx.from(BIDS)
    .pipe(idiom(operators))
    .subscribe((value) => values.push(value));
  return values;
}

describe.each(Object.entries(IDIOMS))('a pipeline that compares %s', (_, idiom) => {
  it('gives the results of RxJS in one batch', () => {
    const store = createStore(optionsOf(idiom));
    store.transact((tx) => BIDS.map((bid) => tx.emit('Bid', bid)));
    expect(resultsOf(store)).toEqual(ofRxjs(idiom));
    store.check();
  });

  it('gives them with a restart after each batch', async () => {
    let store = createStore(optionsOf(idiom));
    for (const bid of BIDS) {
      store.transact((tx) => tx.emit('Bid', bid));
      store = createStore({ ...optionsOf(idiom), snapshot: await readSnapshot(await store.snapshot().toBytes()) });
    }
    expect(resultsOf(store)).toEqual(ofRxjs(idiom));
  });
});

describe('the batches that 0.13 has folded', () => {
  const idiom = IDIOMS['a state with the seed']!;

  it('keep their results until the version is raised', async () => {
    const log = fileLog({ dir: testFolder() });
    const old = await openStore({ ...optionsOf(idiom), ...olderRules({ version: 1 }), log });
    await old.transact((tx) => tx.emit('Bid', BIDS[0]!));
    await old.close();
    const warnings: unknown[] = [];
    for (const expected of [
      [false, true],
      [false, true, true],
    ]) {
      await using store = await openStore({ ...optionsOf(idiom), log, onError: (error) => warnings.push(error) });
      await store.transact((tx) => tx.emit('Bid', { who: 'nobody', cents: 0 }));
      expect([resultsOf(store), warnings]).toEqual([expected, []]);
    }
    await using raised = await openStore({ ...optionsOf(idiom, 2), log });
    expect(resultsOf(raised)).toEqual([true, true, true]);
    expect(raised.check({ report: true }).skipped).toBeUndefined();
  });
});
