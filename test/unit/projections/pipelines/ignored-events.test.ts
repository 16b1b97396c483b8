// A build does not subscribe a pipeline to a batch whose events its leading `ofType` drops.
import * as t from 'io-ts';
import { createStore, openStore, table, type Emitter } from 'memoir';
import { ofType, pipeline, put } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import * as rx from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';

const Numbered = t.strict({ n: t.number });
const events = { Rare: Numbered, Frequent: Numbered };
const tables = { found: table(Numbered, { primaryKey: 'n' }) };
const BATCHES = 400;
const emit = (tx: Emitter<typeof events>, n: number) => tx.emit(n % 100 === 0 ? 'Rare' : 'Frequent', { n });

type Counted =
  | { readonly type: 'Rare'; readonly data: { n: number } }
  | { readonly type: 'Frequent'; readonly data: { n: number } };
type Select = (input: {
  events: rx.Observable<Counted>;
  saved: { found: { has(n: number): boolean } };
}) => rx.Observable<Counted>;

let log: ReturnType<typeof fileLog>;
beforeEach(async () => {
  log = fileLog({ dir: testFolder(), fsync: 'never' });
  await using store = await openStore({ events, log });
  await Promise.all(Array.from({ length: BATCHES }, (_, i) => store.transact((tx) => emit(tx, i + 1))));
});

const definitionOf = (select: Select) =>
  pipeline({
    name: 'found',
    events,
    tables,
    pipe: (input) => select(input).pipe(rx.map(({ data }) => put(input.saved.found, data))),
  });

async function built(select: Select) {
  await using store = await openStore({ events, log, projections: [definitionOf(select)] });
  return store.read(({ found }) => [...found.scan()]);
}

function written(select: Select) {
  const store = createStore({ events, projections: [definitionOf(select)] });
  for (let n = 1; n <= BATCHES; n++) store.transact((tx) => emit(tx, n));
  return [...store.now().found.scan()];
}

describe('a build of a pipeline', () => {
  it('subscribes only for samples, and for the batches that pass ofType', async () => {
    let subscriptions = 0;
    const rows = await built(({ events: all }) => (subscriptions++, all.pipe(ofType('Rare'))));
    expect(rows).toEqual([{ n: 100 }, { n: 200 }, { n: 300 }, { n: 400 }]);
    expect(subscriptions).toBeLessThan(BATCHES / 2);
  });

  it.each<[string, Select]>([
    ['a second ofType', ({ events: all }) => rx.merge(all.pipe(ofType('Rare')), all.pipe(ofType('Frequent')))],
    ['a branch without ofType', ({ events: all }) => rx.merge(all.pipe(ofType('Rare')), all)],
    [
      'an operator before ofType',
      ({ events: all }) =>
        all.pipe(
          rx.map((event) => ({ ...event, type: 'Rare' as const })),
          ofType('Rare'),
        ),
    ],
  ])('gets every event with %s', async (_, select) => {
    const rows = await built(select);
    expect(rows).toHaveLength(BATCHES);
    expect(rows).toEqual(written(select));
  });

  it.each<[string, Select]>([
    [
      'a later subscription to other events',
      ({ events: all }) =>
        all.pipe(
          ofType('Rare'),
          rx.filter(({ data }) => data.n === 300),
          rx.mergeMap(() => all.pipe(ofType('Frequent'))),
        ),
    ],
    [
      'types that depend on the rows',
      ({ events: all, saved }) => all.pipe(ofType(saved.found.has(200) ? 'Frequent' : 'Rare')),
    ],
  ])('finds the hidden state of %s', async (_, select) => {
    await expect(built(select)).rejects.toMatchObject({ reason: 'HiddenState', offset: expect.toBeOneOf([201, 301]) });
  });
});
