import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, type LogPlan, type MemoirError } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { SETUP, type ReaderInternals } from '../../../../src/store/internals.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { fill, LedgerFolder, tables, type Ledger } from '../../../support/stores/ledger.js';

const KEEP = { keep: { batches: 5 } };
const UNSTATED = ['RetentionUnstated'];

/** Opens stores on one log. */
function programOn(plan: () => LogPlan) {
  const warnings: MemoirError[] = [];
  const onError = (error: unknown) => void warnings.push(error as MemoirError);
  const open = async (options: object = {}, ofPlan: object = {}): Promise<Ledger> => {
    const store = await openStore({ tables, log: { ...plan(), ...ofPlan }, onError, ...options });
    onTestFinished(() => store.close());
    return store as unknown as Ledger;
  };
  return {
    open,
    warnings,
    /** Runs a process. Returns the oldest batch that it leaves in the log, and its warnings. */
    async run(options: object = {}, ofPlan: object = {}) {
      const store = await open(options, ofPlan);
      await work(store);
      await store.close();
      return { floor: await this.floor(), reasons: warnings.splice(0).map(({ reason }) => reason) };
    },
    /** The same for a version that records nothing. */
    runOlder(options: object = {}) {
      return this.run(options, { recordsRetention: false });
    },
    async floor(): Promise<number> {
      const log = await plan().follow!();
      await log.close();
      return log.floor;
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
    expect(await program.run(first)).toEqual({ floor: 1, reasons: [] });
    expect(await program.run(KEEP)).toEqual({ floor: 1, reasons: UNSTATED });
    expect(await program.run({}, KEEP)).toEqual({ floor: 1, reasons: UNSTATED });
    expect(await program.run({ ...KEEP, retain: 'all' })).toEqual({ floor: 1, reasons: [] });
  });

  it('applies a later `keep` only to memory, and reads older batches from the log', async () => {
    const program = create();
    await program.run();
    const store = await program.open(KEEP);
    await work(store);
    expect(store.stats().log.batches).toBe(5);
    expect((await store.asOfAsync(3)).accounts.size).toBe(3);
    expect(program.warnings[0]!.message).toMatch(/`retain: 'all'` .* `retain: {"batches":5}`/);
  });

  it('is shortened by `retain`, and then not further by `keep`', async () => {
    const program = create();
    await program.run();
    expect(await program.run({ retain: { batches: 50, ageMs: Infinity } })).toEqual({ floor: 11, reasons: [] });
    expect(await program.run(KEEP)).toEqual({ floor: 11, reasons: UNSTATED });
    expect(await program.run({ keep: { batches: 50 } })).toEqual({ floor: 71, reasons: [] });
  });

  it('still deletes batches if created with `keep`, even after a run without `keep` or `retain`', async () => {
    const program = create();
    expect(await program.run({ keep: { batches: 40 } })).toEqual({ floor: 1, reasons: [] });
    expect(await program.run()).toEqual({ floor: 1, reasons: [] });
    expect(await program.run(KEEP)).toEqual({ floor: above(60), reasons: [] });
  });

  it('keeps its first batch despite `keep` if no retention policy is recorded', async () => {
    const program = create();
    await program.runOlder({ keep: { batches: 40 } });
    expect(await program.run(KEEP)).toEqual({ floor: 1, reasons: UNSTATED });
  });

  it('still deletes batches if no retention policy is recorded, but batches were deleted before', async () => {
    const program = create();
    await program.runOlder(KEEP);
    expect(await program.run(KEEP)).toEqual({ floor: above(30), reasons: [] });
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
    const floor = await program.floor();
    expect(floor).toBeGreaterThan(1);
    expect(await program.run(KEEP)).toEqual({ floor, reasons: UNSTATED });
  });

  it('does not warn a read-only store, which deletes nothing', async () => {
    const program = create();
    await program.run();
    await program.open({ ...KEEP, readOnly: true });
    expect(program.warnings).toEqual([]);
  });
});

describe('processes on a shared log', () => {
  it('stop deleting batches beyond `keep` when another process sets `retain`', async () => {
    const program = inDatabase();
    const worker = await program.open(KEEP);
    expect(await program.run({ retain: 'all' })).toEqual({ floor: 1, reasons: [] });
    await worker.transact((tx) => tx.accounts.put({ id: 0, cents: 0 }));
    expect(worker.head).toBe(31);
    await work(worker);
    expect(await program.floor()).toBe(1);
    expect(program.warnings.map(({ reason }) => reason)).toEqual(UNSTATED);
  });

  it('prefer the recorded retention policy to the default limit for the database', async () => {
    const program = inDatabase(new BlockMedium(), {});
    await program.run({ retain: 'all' });
    const withNeither = (await program.open()) as unknown as ReaderInternals;
    expect(withNeither[SETUP]().retainsAll).toBe(true);
    expect(await program.run(KEEP)).toEqual({ floor: 1, reasons: UNSTATED });
  });

  it('append no block just to record the retention policy', async () => {
    const medium = new BlockMedium();
    const program = inDatabase(medium);
    await program.runOlder();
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
  await fork.save(folder.plan());
  expect(await inFolder(folder).run(KEEP)).toEqual({ floor: 6, reasons: UNSTATED });
});

it('does not warn on a log that cannot record its retention', async () => {
  const medium = new MemoryMedium();
  const program = programOn(() => medium.plan());
  for (let run = 0; run < 2; run++) {
    const store = await program.open(KEEP);
    await fill(store, store.head + 2, false);
    await store.close();
  }
  expect(program.warnings).toEqual([]);
});
