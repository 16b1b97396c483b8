import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, type LogPlan } from '../../../../src/entries/index.js';
import { RetentionRecord, type RetentionRecorder } from '../../../../src/log/retention/retention-record.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { recordsLimit } from '../../../../src/store/archive/recorded-retention.js';
import { FOR_TOOL } from '../../../../src/store/full-settings.js';
import { internalsOf, SETUP } from '../../../../src/store/internals.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { fill, LedgerFolder, tables, type Ledger } from '../../../support/stores/ledger.js';

const KEEP = { keep: { batches: 5 } };
/** What the command line gives a store, and its log. */
const TOOL = { [FOR_TOOL]: true };
const UNRECORDED = { recordsRetention: false };

/** Opens stores on one log. */
function programOn(plan: () => LogPlan) {
  const open = async (options: object = {}, ofPlan: object = {}): Promise<Ledger> => {
    const store = await openStore({ tables, log: { ...plan(), ...ofPlan }, ...options });
    onTestFinished(() => store.close());
    return store as unknown as Ledger;
  };
  return {
    open,
    /** Runs a process. Returns the oldest batch that it leaves in the log, and the log's record. */
    async run(options: object = {}, ofPlan: object = {}) {
      const store = await open(options, ofPlan);
      await work(store);
      await store.close();
      return this.inspect();
    },
    async inspect() {
      const log = await plan().follow!();
      await log.close();
      return { floor: log.floor, record: (log as RetentionRecorder).retention?.text };
    },
  };
}

/** Writes enough for the log to delete what it does not retain. */
async function work(store: Ledger): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await fill(store, store.head + 10, false);
    await store.saveSnapshot();
  }
}

function inFolder(folder = new LedgerFolder()) {
  return programOn(() => folder.plan({ segmentBytes: 1 }));
}

function inDatabase(medium = new BlockMedium(), defaults: object = { history: 'all' }) {
  const connect = () => Promise.resolve(Object.assign(medium.openErasable(), defaults));
  return programOn(() => sharedLog(connect, { name: 'test', writers: 'many' }));
}

const above = (offset: number): unknown => expect.toSatisfy((floor: number) => floor > offset);

describe.each([
  ['a folder', inFolder],
  ['a shared log', inDatabase],
])('%s', (_, create) => {
  it.each([{}, { retain: 'all' }, { keep: 'all' }])('that began with %j is not shortened by `keep`', async (first) => {
    const program = create();
    expect(await program.run(first)).toEqual({ floor: 1, record: 'all' });
    expect(await program.run({ ...KEEP, retain: 'all' })).toEqual({ floor: 1, record: 'all' });
  });

  it('applies `keep` only to memory, and reads older batches from the log', async () => {
    const program = create();
    await program.run();
    const store = await program.open({ ...KEEP, retain: 'all' });
    await work(store);
    expect(store.stats().log.batches).toBe(5);
    expect((await store.asOf(3)).accounts.size).toBe(3);
  });

  it('is shortened by `retain`, but not by its record', async () => {
    const program = create();
    await program.run();
    const shortened = { floor: 11, record: '{"batches":50}' };
    expect(await program.run({ retain: { batches: 50, ageMs: Infinity } })).toEqual(shortened);
    expect(await program.run()).toEqual(shortened);
    expect(await program.run({ retain: 'all' })).toEqual({ floor: 11, record: 'all' });
  });

  it('is not shortened by a tool, which leaves the record as it is', async () => {
    const program = create();
    await program.run({ retain: { batches: 50 } });
    const unchanged = { floor: 1, record: '{"batches":50}' };
    expect(await program.run({ ...TOOL, ...KEEP }, UNRECORDED)).toEqual(unchanged);
    expect(await program.run(TOOL, { ...UNRECORDED, ...KEEP })).toEqual(unchanged);
  });

  it.each<[string, (store: Ledger) => unknown]>([
    ['`compact`', (store) => store.compact(20)],
    ['a restore', async (store) => store.restore(await store.snapshot().toBytes())],
    [
      '`compact` and an erasure',
      async (store) => {
        store.compact(20);
        await store.saveSnapshot();
        await store.erase({ table: 'accounts', key: 1 });
      },
    ],
  ])('still retains everything after %s', async (_name, change) => {
    const program = create();
    await program.run();
    const store = await program.open();
    await change(store);
    await work(store);
    await store.close();
    const { floor, record } = await program.inspect();
    expect([floor, record]).toEqual([above(1), 'all']);
    expect(await program.run()).toEqual({ floor, record });
  });

  it('is read with `keep` alone by a read-only store, which deletes nothing', async () => {
    const program = create();
    await program.run();
    const reader = await program.open({ ...KEEP, readOnly: true });
    expect((await reader.asOf(3)).accounts.size).toBe(3);
  });
});

describe('a shared log', () => {
  it('that requires `retain` is not shortened by a tool', async () => {
    const program = inDatabase(new BlockMedium(), {});
    await program.run({ retain: { batches: 50 } });
    expect(await program.run({ ...TOOL, ...KEEP }, UNRECORDED)).toMatchObject({ floor: 1 });
  });

  it('gets no block just to record the retention policy', async () => {
    const medium = new BlockMedium();
    const program = inDatabase(medium);
    await program.run({}, UNRECORDED);
    const { last } = medium;
    await program.open({ retain: { batches: 100 } });
    expect(medium.last).toBe(last);
  });
});

it('retains the whole history of a saved fork that begins after the first batch', async () => {
  const parent = createStore({ tables, ...KEEP });
  for (let id = 1; id <= 10; id++) parent.transact((tx) => tx.accounts.put({ id, cents: 0 }));
  const folder = new LedgerFolder();
  using fork = await parent.fork({ keep: 'all' });
  await fork.save(folder.plan(KEEP));
  expect(await inFolder(folder).inspect()).toEqual({ floor: 6, record: 'all' });
});

it('retains everything in a custom log, which has no record', async () => {
  const log = new MemoryMedium().plan({ snapshotEvery: { batches: 10 } });
  await using store = await openStore({ tables, log });
  expect(internalsOf(store)[SETUP]!().retainsAll).toBe(true);
});

it('tells a reader that the writer deletes batches if 0.12 has recorded the window in memory', () => {
  const limits = ['window', '{"batches":5}', 'all', undefined].map((text) =>
    recordsLimit({ retention: new RetentionRecord(() => text) }),
  );
  expect(limits).toEqual([true, true, false, false]);
});
