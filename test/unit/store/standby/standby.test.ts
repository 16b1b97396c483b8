import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { createStore, effects, openStore, planRelease, readSnapshot, schedule } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sharedLog } from 'memoir/log/shared';
import { fileLogs, openStores } from 'memoir/stores';
import { beforeEach, describe, expect, it } from 'vitest';

import { snapshotsIn } from '../../../../src/storage/file/files/file-names.js';
import { nodeHost } from '../../../../src/storage/file/host/node-host.js';
import { settingsWith } from '../../../../src/store/opening/open-log.js';
import { WarmState } from '../../../../src/store/standby/warm-state.js';
import { eventually } from '../../../support/async/eventually.js';
import { trackTimers } from '../../../support/async/running-timers.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { ClaimingProgram } from '../../../support/logs/claiming-program.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryBucket } from '../../../support/logs/memory-bucket.js';
import { TestStandby, useFastPolling } from '../../../support/stores/handover.js';
import {
  events,
  filledTasks,
  openTasks,
  release,
  writeTasks,
  type TaskStore,
} from '../../../support/stores/standby-tasks.js';

const folder = () => ({ dir: testFolder(), fsync: 'never' }) as const;

beforeEach(useFastPolling);

describe('a standby', () => {
  it('opens a free folder immediately, and reports nothing', async () => {
    const states: unknown[] = [];
    const store = await openTasks({ ...release, standby: { onChange: (one: unknown) => states.push(one) } }, folder());
    await writeTasks(store, 1);
    expect(states).toEqual([]);
  });

  it('takes over when the writer closes, without a limit on the wait', async () => {
    const log = folder();
    const old = await filledTasks(release, log);
    const warm = Promise.withResolvers<void>();
    const opening = openTasks({ ...release, standby: { onChange: warm.resolve } }, log);
    await warm.promise;
    await writeTasks(old);
    await old.close();
    expect((await opening).stateHash()).toBe(old.stateHash());
  });

  it('finishes its load if the lock is released before it is warm', async () => {
    const log = folder();
    const old = await filledTasks(release, log);
    const standby = new TestStandby<TaskStore>(release, log);
    const loading = Promise.withResolvers<void>();
    standby.beforeLoad = async () => {
      loading.resolve();
      await eventually(() => expect(standby.states).toHaveLength(1));
    };
    await loading.promise;
    await old.close();
    expect((await standby.takeOver()).stateHash()).toBe(old.stateHash());
    expect(standby.states).toEqual([{ isWarm: false, reason: 'the lock was released before the standby was warm' }]);
    expect(standby.readWithLock.snapshots).toBe(0);
  });

  it('writes nothing, and runs no effect or timer, until it has the lock', async () => {
    const log = folder();
    const delivered: number[] = [];
    const mails = (send: (n: number) => unknown) => ({
      ...release,
      environment: 'test',
      effects: [effects({ name: 'mails', events, on: { Paid: async ({ data }) => void (await send(data.n)) } })],
    });
    const old = await openTasks({ ...mails(() => undefined), timers: 'manual' }, log);
    await old.transact((tx) => schedule(tx, 'Paid', { n: -1 }, { at: tx.at, key: 'due' }));
    const contents = () =>
      readdirSync(log.dir, { withFileTypes: true })
        .filter((entry) => entry.isFile() && !/lock/i.test(entry.name))
        .map(({ name }) => [name, readFileSync(join(log.dir, name), 'latin1')]);
    await old.close();
    const before = contents();
    const standby = new TestStandby<TaskStore>(
      mails((n) => delivered.push(n)),
      log,
    );
    await standby.whenWarm();
    expect([contents(), delivered]).toEqual([before, []]);
    await standby.takeOver();
    await eventually(() => expect(delivered).toEqual([-1]));
  });

  it('saves its first snapshot when the previous writer would have', async () => {
    const log = { ...folder(), snapshotEvery: { batches: 15 } };
    const old = await filledTasks(release, log);
    const standby = new TestStandby<TaskStore>(release, log);
    await standby.whenWarm();
    const saved = await old.saveSnapshot();
    await writeTasks(old, 10);
    await old.close();
    await writeTasks(await standby.takeOver(), 5);
    const offsets = () => snapshotsIn(readdirSync(log.dir)).map(([offset]) => offset);
    await eventually(() => expect(offsets().filter((offset) => offset > saved)).toEqual([saved + 15]));
  });

  it('takes over a claimed log on the same folder', async () => {
    await using old = await new ClaimingProgram(new MemoryBucket()).open();
    await old.add(1);
    const host = { ...old.machine.host, isAlive: nodeHost().isAlive };
    const next = new ClaimingProgram(old.bucket, old.machine, { host });
    const states: unknown[] = [];
    next.standby = { onChange: (state) => states.push(state) };
    const opening = next.open();
    await eventually(() => expect(states).toHaveLength(1));
    await old.add(2);
    await old.store.close();
    await using opened = await opening;
    await opened.add(3);
    expect([opened.ids, opened.sent, states]).toEqual([[1, 2, 3], [3], [{ isWarm: true }]]);
  });

  it('rejects with LogLocked after waitForLock', async () => {
    const log = folder();
    await filledTasks(release, log);
    const standby = new TestStandby({ ...release, waitForLock: 60 }, log);
    await expect(standby.opened).rejects.toMatchObject({ code: 'LogLocked', holder: expect.anything() as unknown });
    expect(standby.openSources).toBe(0);
  });

  it.each(['loading', 'warm'])('leaves no reader and no timer when it is aborted while %s', async (phase) => {
    const log = folder();
    const old = await filledTasks(release, log);
    const timers = trackTimers();
    const standby = new TestStandby(release, log);
    if (phase === 'loading') standby.beforeLoad = () => standby.controller.abort();
    else await standby.whenWarm().then(() => standby.controller.abort());
    await expect(standby.opened).rejects.toMatchObject({ code: 'WaitAborted' });
    expect([standby.sources.length, standby.openSources]).toEqual([1, 0]);
    expect(timers().filter((stack) => stack.includes('standby.'))).toEqual([]);
    await writeTasks(old, 1);
  });

  it('does not open a free folder with a signal that is aborted', async () => {
    const log = folder();
    const standby = { signal: AbortSignal.abort() };
    await expect(openTasks({ ...release, standby }, log)).rejects.toMatchObject({ code: 'WaitAborted' });
    expect(readdirSync(log.dir)).toEqual([]);
  });

  it('passes an error of onChange to onError, and goes on', async () => {
    const log = folder();
    const old = await filledTasks(release, log);
    const standby = new TestStandby({ ...release, standby: { onChange: () => Promise.reject(new Error('x')) } }, log);
    await eventually(() => expect(standby.errors).toEqual([new Error('x')]));
    await old.close();
    await standby.takeOver();
  });

  it('keeps no history while it follows', async () => {
    const log = folder();
    const options = { ...release, idWindow: 10 } as const;
    const old = await filledTasks(options, log);
    const plan = fileLog(log);
    const control = { checkWanted: () => undefined, hasLock: () => false };
    const warm = await WarmState.load(settingsWith(plan, options), plan, control);
    const replace = (i: number) =>
      old.transact((tx) => {
        // A jump of a sequence is recorded, too.
        const id = 1000 + tx.nextId('jumps') + tx.nextId('jumps');
        tx.tasks.insert({ id, owner: 0, name: '', hours: i });
        tx.tasks.delete(id - 4);
      });
    await Promise.all(Array.from({ length: 2100 }, (_, i) => replace(i)));
    expect(await warm.catchUp()).toBe(2100);
    await warm.source.close();
    const { engine, metadata } = warm.state;
    const table = engine.tables.get('tasks')!;
    expect([table.retainedVersions, table.slots.deleted]).toEqual([0, 0]);
    expect(metadata.otherBytes).toBeLessThan(30_000);
  });
});

describe('the option standby', () => {
  const { tables } = release;
  const refusal = { code: 'DefinitionInvalid', message: expect.stringContaining('standby') as unknown };

  it('is refused where nothing can stand by', async () => {
    const log = fileLog(folder());
    const shared = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'tasks' });
    const memory = createStore({ tables });
    const snapshot = await readSnapshot(await memory.snapshot().toBytes());
    const given = { tables, standby: true };
    const opening: (() => unknown)[] = [
      () => createStore(given),
      () => memory.fork({ standby: true } as never),
      () => openStore({ ...given, log: shared }),
      () => openStore({ ...given, log: { codec: log.codec, open: () => log.open() } }),
      () => openStore({ ...given, log, readOnly: true } as never),
      () => openStore({ ...given, log, snapshot }),
      () => openStores({ ...given, logs: fileLogs(folder()) }),
    ];
    for (const open of opening) await expect(Promise.resolve().then(open)).rejects.toThrow(/standby/);
  });

  it.each(['yes', null, { onChange: 1 }, { signal: {} }])('cannot be %j', async (standby) => {
    await expect(openTasks({ ...release, standby }, folder())).rejects.toMatchObject(refusal);
  });

  it('is ignored by planRelease', async () => {
    const log = folder();
    await filledTasks(release, log);
    expect((await planRelease({ ...release, log: fileLog(log), standby: true })).problems).toEqual([]);
  });
});
