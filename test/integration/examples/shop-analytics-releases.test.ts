// `npm run test:long -- pipelines` runs this with 300,000 events.

import { openStore, planRelease } from 'memoir';
import { postgresLog } from 'memoir/log/postgres';
import { expect, it, onTestFinished } from 'vitest';

import { events, tables } from '../../../examples/shop-analytics.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { buildProgram } from '../../support/processes/build-program.js';
import { TestProcess } from '../../support/processes/test-processes.js';
import { emitAll, naiveViews, shopEvents, viewsIn, type ShopEvent } from '../../support/stores/shop-events.js';
import { LIVE_EVENTS, releases, type Release } from '../../support/stores/shop-releases.js';

const COUNT = Number(process.env['MEMOIR_EVENTS'] ?? 3000);
const PER_BATCH = 50;
const FAILURE = /sales .*batch \d+: no such city/;

function naivePayments(batches: readonly (readonly ShopEvent[])[]) {
  const cities = new Map<number, string>();
  const payments = batches.flatMap((batch) => {
    for (const { type, data } of batch) if (type === 'Ordered') cities.set(data.order, data.city);
    return batch.flatMap(({ type, data }) =>
      type === 'Paid' ? { order: data.order, city: cities.get(data.order) ?? null } : [],
    );
  });
  return payments.sort((a, b) => a.order - b.order);
}

function inCapitals(event: ShopEvent): ShopEvent {
  return event.type === 'Ordered' ? { ...event, data: { ...event.data, city: event.data.city.toUpperCase() } } : event;
}

/** Resolves when one of the processes has acknowledged further writes. */
async function writing(...processes: readonly TestProcess[]): Promise<void> {
  await Promise.race(
    processes.map((one) => {
      const wanted = one.lines.length + 50;
      return one.until(() => one.lines.length >= wanted);
    }),
  );
}

const stop = async (one: TestProcess) => expect(await one.terminate()).toBe(0);

it(
  'two processes under load go through a release that throws, its rollback and its correction',
  { timeout: 240_000 + 10 * COUNT },
  async () => {
    const connectionString = await createDatabase();
    const script = await buildProgram('test/support/processes/shop-process.ts');
    const log = postgresLog({ connectionString, name: 'shop' });
    const optionsOf = (release: Release) => ({ tables, events, projections: releases[release], log }) as const;
    const all = shopEvents(COUNT + LIVE_EVENTS);
    const history = Array.from({ length: COUNT / PER_BATCH }, (_, i) => all.slice(i * PER_BATCH, (i + 1) * PER_BATCH));
    const started: TestProcess[] = [];

    async function start(release: Release): Promise<TestProcess> {
      const one = new TestProcess([script, connectionString, release, `${COUNT}`]);
      onTestFinished(() => one.kill());
      started.push(one);
      await one.until(() => one.lines.includes('open'));
      return one;
    }

    /** Returns the number of transactions that the processes have added. */
    async function expectNaiveViews(release: Release, change = (event: ShopEvent) => event): Promise<number> {
      await using reader = await openStore({ ...optionsOf(release), readOnly: true });
      return reader.read((db) => {
        const live = all.slice(COUNT, COUNT + db.users.size).map((event) => [event]);
        const batches = [...history, ...live].map((batch) => batch.map(change));
        expect(viewsIn(db), release).toEqual(naiveViews(batches.flat()));
        expect([...db.payments.scan()], release).toEqual(naivePayments(batches));
        return db.users.size;
      });
    }

    await using store = await openStore(optionsOf('first'));
    for (const batch of history) await store.transact((tx) => emitAll(tx, batch));
    await store.close();
    const first = await start('first');
    await writing(first);

    expect((await planRelease(optionsOf('broken'))).problems).toEqual([expect.stringMatching(FAILURE)]);
    const broken = await start('broken');
    await stop(first);
    await broken.until(() => broken.lines.some((line) => FAILURE.test(line)));

    const rolledBack = await start('first');
    await writing(rolledBack);
    await stop(broken);
    expect(broken.have).toBe(0);
    await expectNaiveViews('first');

    const corrected = [await start('corrected')];
    await stop(rolledBack);
    corrected.push(await start('corrected'));
    await writing(...corrected);
    await Promise.all(corrected.map(stop));
    const written = await expectNaiveViews('corrected', inCapitals);

    // The number of a lost write would be missing from the log, or acknowledged twice.
    const lines = started.flatMap((one) => one.lines).filter((line) => line.startsWith('have '));
    const acknowledged = lines.map((line) => Number(line.slice(5))).sort((a, b) => a - b);
    expect(acknowledged).toEqual(Array.from({ length: written }, (_, i) => i + 1));
  },
);
