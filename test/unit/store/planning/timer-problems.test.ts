import { expect, it } from 'vitest';
import * as z from 'zod';

import { event, openStore, planRelease, schedule, table } from '../../../../src/entries/index.js';
import { releaseFolder } from '../../../support/stores/releases.js';

const tables = { jobs: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const Due = z.object({ text: z.string() });
const first = { tables, events: { Due }, repeats: { nightly: () => null } };

function fail(): never {
  throw new Error('no luck');
}

async function problemsOf(release: object, written: object = {}) {
  const { log } = releaseFolder();
  await using store = await openStore({ ...first, ...written, log, timers: 'manual', onError: () => undefined });
  await store.transact((tx) => schedule(tx, 'Due', { text: '' }, { at: 0, repeat: 'unknown' }));
  expect(await store.fireTimers()).toEqual({ fired: 0, parked: 1 });
  await store.transact((tx) => {
    schedule(tx, 'Due', { text: '' }, { at: 0, key: 'once' });
    schedule(tx, 'Due', { text: '' }, { at: tx.at + 60_000, key: 'job', repeat: 'nightly' });
  });
  return (await planRelease({ ...first, ...release, log })).problems;
}

it.each([
  [
    'a removed type',
    { events: { Other: Due }, retired: ['Due'] },
    /timer "once" and 1 more .* no longer has the event type/,
  ],
  ['a failing step', { events: { Due: event(Due, { migrate: { 2: fail } }) } }, /timer "once" and 1 more .*no luck/],
  ['a missing repeat', { repeats: {} }, /timer "job" would .* no function "nightly"/],
  ['a failing repeat', { repeats: { nightly: fail } }, /timer "job" would .*no luck/],
])('reports the timers that %s would park', async (_, release, problem) => {
  expect(await problemsOf(release)).toEqual([expect.stringMatching(problem)]);
});

it('refuses a release that lacks the version of a timer', async () => {
  const events = { Due: event(Due, { migrate: { 2: () => ({ text: '' }) } }) };
  expect(await problemsOf({}, { events })).toContainEqual(expect.stringMatching(/version/));
});

it('reports neither timers that will fire nor those that are already parked', async () => {
  expect(await problemsOf({})).toEqual([]);
  expect(await problemsOf({ events: { Late: event(Due, { aliases: ['Due'] }) } })).toEqual([]);
});
