import { expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import type { LogPlan } from '../../../../src/log/byte-log.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { events, gate, mailsTo, settle, tables } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { SimulatedFolder } from '../../../support/logs/simulated-folder.js';

const IDS = ['a1', 'b1', 'c1', 'a2'];
const retry = { firstMs: 600_000 };

/** Opens a store whose receiver is down, and leaves deliveries due in it. */
async function leaveDue(log: LogPlan, ids = IDS) {
  const effects = [mailsTo(() => Promise.reject(new Error('down')), { retry })];
  const store = await openStore({ tables, events, effects, log, retain: 'all' });
  await store.transact((tx) => ids.forEach((id) => tx.emit('Opened', { id }, { stream: id[0]! })));
  await settle();
  return store;
}

/** Delivers what is due. Returns the most handlers that ran at once, and the batches that have changed no row. */
async function deliver(log: LogPlan, opened = <A>(opening: Promise<A>) => opening) {
  const handlers = { running: 0, most: 0 };
  const ready = gate();
  const mails = mailsTo(async () => {
    handlers.most = Math.max(handlers.most, ++handlers.running);
    await ready.passed;
    await settle();
    handlers.running--;
  });
  await using store = await opened(openStore({ tables, events, effects: [mails], log, retain: 'all' }));
  let marks = 0;
  store.changes().subscribe(({ changes }) => (marks += changes.length === 0 ? 1 : 0));
  ready.open();
  await store.effects.idle();
  return { atOnce: handlers.most, marks };
}

it('runs the first delivery of each stream singly after a crash, and marks no other', async () => {
  const folder = new SimulatedFolder();
  const store = await leaveDue(folder.log);
  const next = folder.copy();
  await store.close().catch(() => undefined);
  expect(await deliver(next.log, (opening) => next.host.fireTimersUntil(opening))).toEqual({ atOnce: 1, marks: 3 });
});

it('keeps the marks of only ten suspects that wait for their retry', async () => {
  const folder = new SimulatedFolder();
  const before = await leaveDue(folder.log, Array.from('abcdefghijklm'));
  const { log, host } = folder.copy();
  await before.close().catch(() => undefined);
  const ready = gate();
  const effects = [mailsTo(() => ready.passed.then(() => Promise.reject(new Error('down'))), { retry })];
  await using store = await host.fireTimersUntil(openStore({ tables, events, effects, log, retain: 'all' }));
  let writes = 0;
  store.changes().subscribe(() => writes++);
  ready.open();
  // Each is marked, and three marks are removed.
  await expect.poll(() => writes).toBe(13 + 3);
  await settle();
  expect(writes).toBe(13 + 3);
});

it('marks no attempt after a folder was closed', async () => {
  const { log } = new SimulatedFolder();
  await (await leaveDue(log)).close();
  expect(await deliver(log)).toEqual({ atOnce: 3, marks: 0 });
});

it.each(['one', 'many'] as const)('marks no attempt after a handover on a log with %s writers', async (writers) => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers, takeoverMs: 600 });
  await (await leaveDue(log)).close();
  expect(await deliver(log)).toEqual({ atOnce: 3, marks: 0 });
});
