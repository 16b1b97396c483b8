import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import {
  createStore,
  effects,
  event,
  listTimers,
  planRelease,
  readSnapshot,
  schedule,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { FOR_TOOL } from '../../../../src/store/full-settings.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { emit, openRelease, releaseFolder, rowsWith, text, type Release } from '../../../support/stores/releases.js';

const Order = z.object({ plan: text });
const events = { Placed: Order, Shipped: Order };
const base = { events, timers: 'manual', onError() {} };
const fail = () => Promise.reject(new Error('the service is down'));
const withEffect = (name: string, on: object) => ({ ...base, effects: [effects({ name, events, on })] });
const charging = withEffect('charge', { Placed: fail, Shipped: fail });
const repeating = { ...base, repeats: { daily: (now: Date) => now.getTime() + 1000 } };

const place = emit('Placed', {});
const remind = (store: Store) =>
  store.transact((tx) => schedule(tx as never, 'Placed' as never, {}, { at: 2e12, key: 'k', repeat: 'daily' }));
const timers = (store: Store) => listTimers(store.now()).length;
const due = (store: Store) => store.effects.due().length;
const failingStep = event(Order, { migrate: { 2: ({ plan }: { plan: string }) => ({ plan: plan.toUpperCase() }) } });
const converting = { Placed: failingStep, Shipped: Order };

describe.each<[string, Release, Release, string]>([
  ['a renamed effect', charging, withEffect('payments', { Placed: fail }), 'deliveries:charge'],
  ['a removed handler', charging, withEffect('charge', { Shipped: fail }), 'deliveries:charge'],
  ['a release without effects', charging, base, 'deliveries:charge'],
  [
    'a retired event type',
    repeating,
    { ...repeating, events: { Shipped: Order }, retired: ['Placed'] },
    'timers:Placed',
  ],
  ['a release without events', repeating, { retired: ['Placed'] }, 'timers:Placed'],
  ['a renamed function in `repeats`', repeating, { ...base, repeats: { nightly: () => null } }, 'timers:Placed'],
  ['a step that fails', repeating, { ...repeating, events: converting }, 'timers:Placed'],
])('%s', (_, first, next, name) => {
  const [work, count] = first === charging ? [place, due] : [remind, timers];
  const refusal = { reason: 'WorkStranded', message: expect.stringContaining(`drop: ["${name}"]`) };

  it.each([false, true])('is refused until it drops the work (snapshot: %s)', async (savesSnapshots) => {
    const { run, log, bytes } = releaseFolder(savesSnapshots);
    await run(first, work);
    const before = bytes();
    await expect(run(next)).rejects.toMatchObject(refusal);
    expect(bytes()).toBe(before);
    const plan = await planRelease({ tables: { other: rowsWith() }, environment: 'test', ...next, log });
    expect(plan.problems).toEqual([refusal.message]);
    expect(await run(first, count)).toBe(1);
    await run({ ...next, drop: [name] });
    expect(await run(next['events'] === converting ? next : first, count)).toBe(0);
  });

  it('is refused on a shared log, until it drops the work', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n' });
    const run = async (release: Release, action?: (store: Store) => unknown) => {
      await using store = await openRelease(release, log);
      return await action?.(store);
    };
    await run(first, work);
    await expect(run(next)).rejects.toMatchObject(refusal);
    await run({ ...next, drop: [name] });
    expect(await run(next['events'] === converting ? next : first, count)).toBe(0);
  });
});

it.each<[string, Release, (store: Store) => unknown, (store: Store) => number]>([
  ['deliveries', charging, place, due],
  ['timers', repeating, remind, timers],
])('leaves %s waiting in a rollback, also to a release that dropped such work', async (_, newer, work, count) => {
  const { run } = releaseFolder();
  const older = { ...base, drop: ['deliveries:charge', 'timers:Placed'] };
  await run(older, emit('Shipped', {}));
  await run(newer, work);
  await run(older);
  expect(await run(newer, count)).toBe(1);
});

it('leaves timers waiting in a rollback that differs only in `repeats`', async () => {
  const { run } = releaseFolder();
  await run(base, place);
  await run(repeating, remind);
  expect(await run(base, timers)).toBe(1);
});

it('lets the command line open without the effects', async () => {
  const { run } = releaseFolder();
  await run(charging, place);
  await run({ ...base, [FOR_TOOL]: true }, emit('Shipped', {}));
  expect(await run(charging, due)).toBe(1);
});

it('drops only the work that the release cannot do', async () => {
  const { run } = releaseFolder();
  await run(charging, place, emit('Shipped', {}));
  const next = { ...withEffect('charge', { Shipped: fail }), drop: ['deliveries:charge'] };
  expect(await run(next, (store) => store.effects.due())).toMatchObject([{ event: { type: 'Shipped' } }]);
});

it('checks a release that starts from a snapshot', async () => {
  const older = createStore(repeating as never) as unknown as Store;
  await remind(older);
  const snapshot = await readSnapshot(await older.snapshot().toBytes());
  const next = { ...repeating, events: converting, snapshot };
  expect(() => createStore(next as never)).toThrow('drop: ["timers:Placed"]');
  await expect(releaseFolder().run({ ...next, tables: {} })).rejects.toMatchObject({ reason: 'WorkStranded' });
  expect(timers(createStore({ ...next, drop: ['timers:Placed'] } as never) as never)).toBe(0);
});

it('does not take a log that has only a timer for that of another program', async () => {
  const { run } = releaseFolder();
  await run({ ...repeating, tables: {} }, remind);
  const next = { tables: { other: rowsWith() }, retired: ['Placed'] };
  await expect(run(next)).rejects.toMatchObject({ reason: 'WorkStranded' });
});
