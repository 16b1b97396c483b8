import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { openStore, projection, table } from '../../../../src/entries/index.js';
import { seededRandom } from '../../../../src/txn/seeded-random.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const Step = t.strict({ kind: t.string, id: t.number, score: t.number });
type Step = t.TypeOf<typeof Step>;
const events = { Step };

const ranking = projection({
  name: 'ranking',
  events,
  tables: {
    scores: table(t.strict({ id: t.number, score: t.number, group: t.number }), {
      primaryKey: 'id',
      indexes: { byScore: ['score'], byGroup: ['group'] },
    }),
    seen: table(t.strict({ offset: t.number, ids: t.array(t.number) }), { primaryKey: 'offset' }),
  },
  on: {
    Step(tx, { data: { kind, id, score } }, { offset }) {
      if (kind === 'throw') throw new Error('refused');
      if (kind === 'delete') tx.scores.delete(id);
      if (kind === 'put') tx.scores.put({ id, score, group: score % 3 });
      if (kind === 'no key') tx.scores.put({ id, score, group: NaN });
      if (kind !== 'scan') return;
      const ids = Array.from(
        tx.scores.scan('byScore'),
        (row) => tx.scores.update(row.id, { score: row.score + id }).id,
      );
      tx.seen.put({ offset, ids });
    },
  },
});

/** Compares a build with a projection that has followed the store from the start, and so has deferred nothing. */
async function compare(batches: readonly (readonly Step[])[]): Promise<number> {
  const log = new MemoryMedium().plan();
  const store = await openStore({ events, log, keep: { batches: 1 }, retain: 'all', onError: () => {} });
  onTestFinished(() => store.close());
  const options = { hold: true, retry: { times: 0 }, parkedMax: 1000 };
  const followed = await store.project(ranking, options);
  for (const steps of batches) await store.transact((tx) => steps.forEach((step) => tx.emit('Step', step)));
  await followed.waitFor(store.head);
  const built = await store.project(ranking, options);
  const before = [built.now(), followed.now()];
  await store.transact((tx) => void tx.emit('Step', { kind: 'put', id: 1, score: 1001 }));
  await Promise.all([built.waitFor(store.head), followed.waitFor(store.head)]);
  for (const views of [before, [built.now(), followed.now()]]) {
    const [actual, expected] = views.map((db) => [
      ...db.scores.scan('byScore'),
      ...db.scores.scan('byGroup'),
      ...db.seen.scan(),
    ]);
    expect(actual).toEqual(expected);
  }
  expect(built.parked.map(({ error }) => error.message)).toEqual(followed.parked.map(({ error }) => error.message));
  return built.parked.length;
}

const step = (kind: string, id = 1, score = 0): Step => ({ kind, id, score });

describe('the indexes that a build defers', () => {
  it('undo the writes before and after their first read, if the batch fails', async () => {
    const first = [step('put', 1, 5), step('put', 2, 6), step('put', 3, 7)];
    const failing = [step('put', 1, 9), step('delete', 2), step('put', 4), step('scan'), step('throw')];
    expect(await compare([first, failing, [step('scan')]])).toBe(1);
  });

  it('refuse a row without a valid key in the batch that writes it', async () => {
    expect(await compare([[step('put')], [step('no key')], [step('put', 1, 2)]])).toBe(1);
  });

  it('are filled in several steps if no fold reads them', async () => {
    const many = Array.from({ length: 2500 }, (_, id) => step('put', id, id % 97));
    expect(await compare([many, [step('delete', 7)], [step('put', 8)]])).toBe(0);
  });

  it.each([1, 2, 3, 4, 5, 6])('give the rows and errors of maintained indexes: seed %i', async (seed) => {
    const random = seededRandom(String(seed));
    const below = (limit: number): number => Math.floor(random() * limit);
    const randomStep = () =>
      step(['scan', 'throw', 'throw', 'delete', 'delete'][below(20)] ?? 'put', below(8), below(9));
    expect(await compare(Array.from({ length: 25 }, () => Array.from({ length: 4 }, randomStep)))).toBeGreaterThan(0);
  });
});
