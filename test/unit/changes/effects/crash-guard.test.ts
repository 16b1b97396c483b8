import { describe, expect, it, onTestFinished } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import type { LogPlan } from '../../../../src/log/byte-log.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { events, gate, mailsTo, settle, tables, type Handler } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { SimulatedFolder } from '../../../support/logs/simulated-folder.js';

const IDS = ['a1', 'b1', 'c1', 'a2'];
const retry = { firstMs: 600_000 };

/** Opens a store whose receiver is down, and leaves deliveries due in it. */
async function leaveDue(log: LogPlan, ids = IDS) {
  const effects = [mailsTo(() => Promise.reject(new Error('down')), { retry })];
  const store = await openStore({ tables, events, effects, log, retain: 'all', environment: 'test' });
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
    await expect.poll(() => handlers.most).toBe(3);
    await settle();
    handlers.running--;
  });
  await using store = await opened(
    openStore({ tables, events, effects: [mails], log, retain: 'all', environment: 'test' }),
  );
  let marks = 0;
  store.changes().subscribe(({ changes }) => (marks += changes.length === 0 ? 1 : 0));
  ready.open();
  await store.effects.idle();
  return { atOnce: handlers.most, marks };
}

it('marks the first delivery of each stream after a crash, and runs them together', async () => {
  const folder = new SimulatedFolder();
  const store = await leaveDue(folder.log);
  const next = folder.copy();
  await store.close().catch(() => undefined);
  expect(await deliver(next.log, (opening) => next.host.fireTimersUntil(opening))).toEqual({ atOnce: 3, marks: 3 });
});

it('keeps the marks of only ten suspects that wait for their retry', async () => {
  const folder = new SimulatedFolder();
  const before = await leaveDue(folder.log, Array.from('abcdefghijklm'));
  const { log, host } = folder.copy();
  await before.close().catch(() => undefined);
  const ready = gate();
  const effects = [mailsTo(() => ready.passed.then(() => Promise.reject(new Error('down'))), { retry })];
  await using store = await host.fireTimersUntil(
    openStore({ tables, events, effects, log, retain: 'all', environment: 'test' }),
  );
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

describe('the attempt that raises a count to three', () => {
  /** Opens a folder, with handlers that run until the test ends them. */
  async function open(folder: SimulatedFolder, concurrency = 10) {
    const running = new Map<string, () => void>();
    const handler: Handler = (id) => new Promise<void>((resolve) => void running.set(id, resolve));
    const options = { tables, events, effects: [mailsTo(handler, { concurrency })], log: folder.log, onError() {} };
    const store = await folder.host.fireTimersUntil(openStore({ ...options, environment: 'test' }));
    const emit = (id: string) => store.transact((tx) => tx.emit('Opened', { id }, { stream: id[0]! }));
    const closing = () => {
      const closed = store.close().catch(() => undefined);
      for (const end of running.values()) end();
      return closed;
    };
    onTestFinished(closing);
    return { store, running, emit, close: closing, begun: () => [...running.keys()] };
  }

  /** A folder whose deliveries have a count of two. */
  async function afterThreeCrashes(...ids: string[]): Promise<SimulatedFolder> {
    let folder = new SimulatedFolder();
    for (let life = 1; life <= 3; life++) {
      const { emit, begun, close } = await open(folder);
      if (life === 1) for (const id of ids) await emit(id);
      await expect.poll(begun).toEqual(ids);
      folder = folder.copy();
      await close();
    }
    return folder;
  }

  it('waits for that of another store, without using up the concurrency of its effect', async () => {
    const folders = [await afterThreeCrashes('a1'), await afterThreeCrashes('b1', 'c1')];
    const first = await open(folders[0]!);
    await expect.poll(first.begun).toEqual(['a1']);
    const second = await open(folders[1]!, 1);
    await second.emit('d1');
    await expect.poll(second.begun).toEqual(['d1']);
    second.running.get('d1')!();
    await settle();
    expect(second.begun()).toEqual(['d1']);
    first.running.get('a1')!();
    await expect.poll(second.begun).toEqual(['d1', 'b1']);
  });

  it('does not block its stream after `skip`, while it waits', async () => {
    const { store, begun, emit } = await open(await afterThreeCrashes('a1', 'b1', 'c1'));
    await expect.poll(begun).toEqual(['a1']);
    await emit('b2');
    await store.effects.skip(store.effects.due()[1]!.key);
    await expect.poll(begun).toEqual(['a1', 'b2']);
  });

  it('begins as soon as the store of the one before closes', async () => {
    const folders = [await afterThreeCrashes('a1'), await afterThreeCrashes('b1')];
    const first = await open(folders[0]!);
    await expect.poll(first.begun).toEqual(['a1']);
    const second = await open(folders[1]!);
    void first.store.close();
    await expect.poll(second.begun).toEqual(['b1']);
  });
});
