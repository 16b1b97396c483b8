import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it, vi } from 'vitest';
import * as z from 'zod';

import { event as defineEvent, planRelease, projection, readAt } from '../../../../src/entries/index.js';
import type { AnyBatch, AnyEvent } from '../../../../src/log/batch.js';
import { LogArchive } from '../../../../src/store/archive/log-archive.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { randomSeed } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { openRelease, put, releaseFolder, rowsWith, text } from '../../../support/stores/releases.js';
import { readStream } from '../../../support/stores/selective-reads.js';

const BATCHES = 300;

const selected = {
  Flat: defineEvent(z.object({ text: z.string(), n: z.number().optional() }), { personal: [] }),
  Deep: defineEvent(z.object({ at: z.date(), items: z.array(z.object({ text: z.string() })) }), { personal: [] }),
};
const release = {
  tables: { a: rowsWith({ text }) },
  events: { ...selected, Other: defineEvent(z.object({ text: z.string() }), { personal: [] }) },
  keep: { batches: 1 },
  retain: 'all',
};
const TYPES = Object.keys(selected);

async function writeRandomly(store: Store): Promise<void> {
  const random = new TestRandom(randomSeed);
  const word = (): string => random.pick(['', 'a', 'grün', 'x'.repeat(41), 'y'.repeat(9000)]);
  const dataOf = {
    Flat: () => ({ text: word(), ...(random.bool(0.5) && { n: random.next() }) }),
    Deep: () => ({ at: new Date(random.below(1e9)), items: [{ text: word() }] }),
    Other: () => ({ text: word() }),
  };
  const writes = Array.from({ length: BATCHES }, async (_, i) => {
    const meta = random.pick([{}, { actor: word() }, { actor: 'ann', since: new Date(i) }]);
    const types = Array.from({ length: random.below(4) }, () => random.pick(['Flat', 'Deep', 'Other'] as const));
    const events = types.map((type) => ({ type, data: dataOf[type](), place: random.bool(0.5) && { stream: 's' } }));
    await store.transact(
      (tx) => {
        tx['a']!.put({ id: `row ${i % 7}`, text: `secret ${i + 1}.` });
        for (const { type, data, place } of events) tx.emit(type, data, { ...place });
      },
      { meta, ...(random.bool(0.5) && { id: `id ${i}` }) },
    );
  });
  await Promise.all(writes);
}

/** A projection that records the arguments of its folds. */
function recorder(onFold = (): void => {}) {
  const calls: { event: AnyEvent; batch: object }[] = [];
  const fold = (_: unknown, event: object, batch: object): void => {
    calls.push({ event: event as AnyEvent, batch });
    onFold();
  };
  const on = { Flat: fold, Deep: fold };
  return { calls, definition: projection({ name: 'recorder', events: selected, tables: { out: rowsWith() }, on }) };
}

function argumentsIn(batches: readonly AnyBatch[]) {
  return batches.flatMap(({ offset, at, id, meta, events }) =>
    events.filter(({ type }) => TYPES.includes(type)).map((event) => ({ event, batch: { offset, at, id, meta } })),
  );
}

it('replays of runs give folds what whole batches have', async () => {
  const folder = releaseFolder(true);
  await folder.run(release, writeRandomly);
  await using store = await openRelease(release, folder.log);
  const expected = argumentsIn((await readStream(store)).batches);
  expect(expected.length).toBeGreaterThan(BATCHES / 2);
  const { calls, definition } = recorder();
  using decodeEntry = vi.spyOn(LogArchive.prototype, 'decode');
  const expectReplay = (): void => {
    expect(calls).toStrictEqual(expected);
    for (const { event } of calls.splice(0)) {
      expect(Object.isFrozen(event)).toBe(false);
      if (event.type === 'Deep') expect(() => (event.data['at'] as Date).setTime(0)).toThrow('read-only');
    }
    // Only the first batch is read alone.
    expect(decodeEntry.mock.calls.length).toBeLessThan(5);
    decodeEntry.mockClear();
  };

  await readAt(store as never, store.head, (db) => db.out.count(), { projections: [definition] });
  expectReplay();
  const built = await store.project(definition);
  expectReplay();
  built.check();
  expectReplay();
});

it('a plan gives folds what whole batches have', async () => {
  const folder = releaseFolder(true);
  const { calls, definition } = recorder();
  const options = { ...release, projections: [definition] };
  const { batches } = await folder.run<{ batches: AnyBatch[] }>(options, writeRandomly, readStream);
  calls.length = 0;
  const plan = await planRelease({ ...options, log: folder.log, checkProjections: true } as never);
  expect(plan.projections).toMatchObject([{ result: 'equal' }]);
  expect(calls).toStrictEqual(argumentsIn(batches));
});

it('a replay gets every batch before a damaged one, and then fails', async () => {
  const folder = releaseFolder(true);
  await folder.run(release, writeRandomly);
  await using store = await openRelease(release, folder.log);
  const expected = argumentsIn((await readStream(store)).batches.slice(0, 199));
  const name = readdirSync(folder.dir).find((one) => one.endsWith('.avro') && !one.includes('snapshot'))!;
  const bytes = readFileSync(join(folder.dir, name));
  bytes[bytes.indexOf('secret 200.')]! ^= 1;
  writeFileSync(join(folder.dir, name), bytes);

  const { calls, definition } = recorder();
  await expect(store.project(definition)).rejects.toMatchObject({ code: 'Damaged' });
  expect(calls).toStrictEqual(expected);
});

it('a replay drops the rest of its run at an erasure', async () => {
  const folder = releaseFolder(true);
  const rows = Array.from({ length: 70 }, (_, i) => put('a', { id: `row ${i + 1}`, text: 'secret' }));
  await folder.run(release, ...rows);
  // Within `keep`, a stream keeps its reader of the folder through an erasure.
  await using store = await openRelease({ ...release, keep: { batches: 1000 } }, folder.log);
  const items = store.follow({ from: 1, tables: ['a'], erasures: 'handled' });
  for (let i = 0; i < 20; i++) await items.next();
  await store.erase({ table: 'a', key: 'row 60' }, { fields: { text: 'erased' } });
  const texts: unknown[] = [];
  for (let i = 20; i < 70; i++) texts.push(((await items.next()).value as AnyBatch).changes[0]!.after!['text']);
  expect(texts).toEqual(Array.from({ length: 50 }, (_, i) => (i + 21 === 60 ? 'erased' : 'secret')));
});
