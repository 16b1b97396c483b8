import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { listTimers, openStore, projection, schedule } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { eventually } from '../../../support/async/eventually.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { rowsWith } from '../../../support/stores/releases.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const older = { tables: { tasks: rowsWith() }, events: { Added: z.object({}) }, onError() {} };
const newer = { ...older, events: { ...older.events, Due: z.object({}) } };
const manual = { timers: 'manual' } as const;

/** A log with timers that the older release has parked. */
async function parked(count: number) {
  const log = new MemoryMedium().plan();
  const first = await openStore({ ...newer, ...manual, log });
  await first.transact((tx) => {
    for (let i = 0; i < count; i++) schedule(tx, 'Due', {}, { at: 0, stream: 's', repeat: 1e13 });
  });
  await first.close();
  await using second = await openStore({ ...older, ...manual, log });
  expect(await second.fireTimers()).toEqual({ fired: 0, parked: count });
  expect(await second.fireTimers()).toEqual({ fired: 0, parked: 0 });
  return log;
}

describe('a timer that a release has parked for lack of its event type', () => {
  it('fires and repeats when a release with that type is back', async () => {
    await using store = await openStore({ ...newer, log: await parked(300) });
    await eventually(() => expect(store.stream('s').head).toBe(300));
    expect(store.stats().timers).toMatchObject({ waiting: 300, parked: 0 });
  });

  it('waits for fireTimers if timers are manual', async () => {
    await using store = await openStore({ ...newer, ...manual, log: await parked(2) });
    expect(listTimers(store.now(), { parked: true })).toHaveLength(2);
    expect(await store.fireTimers()).toEqual({ fired: 2, parked: 0 });
  });

  it('stays parked if it then fails for another cause', async () => {
    const fail = () => {
      throw new Error('no');
    };
    const { events } = newer;
    const failing = projection({
      name: 'p',
      version: 1,
      events,
      tables: { p: rowsWith() },
      on: { Due: fail },
    });
    const log = await parked(1);
    const store = await openStore({ ...newer, ...manual, projections: [failing], log });
    expect(await store.fireTimers()).toEqual({ fired: 0, parked: 1 });
    await store.close();
    await using mended = await openStore({ ...newer, ...manual, log });
    expect(await mended.fireTimers()).toEqual({ fired: 0, parked: 0 });
  });

  it('is fired by a process of the newer release that runs beside it', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'timers', writers: 'many' });
    await using old = await openStore({ ...older, ...manual, log, retain: 'all' });
    await using next = await openStore({ ...newer, ...manual, log, retain: 'all' });
    await next.transact((tx) => schedule(tx, 'Due', {}, { at: 0 }));
    await old.sync();
    expect(await old.fireTimers()).toEqual({ fired: 0, parked: 1 });
    await next.sync();
    expect(await next.fireTimers()).toEqual({ fired: 1, parked: 0 });
  });
});
