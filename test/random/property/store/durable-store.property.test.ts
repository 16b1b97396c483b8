/**
 * Runs several sessions of a store on a log in memory, and compares it with a model. Each session has many concurrent
 * transactions, while appends to the log are delayed, and one may fail. Snapshots are saved at any time, and one may be
 * damaged before the store is reopened.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, openStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { ID_WINDOW, Session, tables, type Call, type World } from '../../../support/stores/logged-session.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { runs } from '../../../support/setup/runs.js';

const id = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const call: fc.Arbitrary<Call> = fc.record({
  puts: fc.array(fc.record({ id, n: fc.integer({ min: 0, max: 3 }) }), { maxLength: 3 }),
  deletes: fc.array(id, { maxLength: 1 }),
  sequence: fc.boolean(),
  throws: fc.integer({ min: 0, max: 6 }).map((n) => n === 0),
  id: fc.constantFrom(undefined, undefined, undefined, 'one', 'two', 'three', 'four'),
  expect: fc.constantFrom(undefined, undefined, undefined, 'right' as const, 'wrong' as const),
});

type Step = Readonly<
  | { call: Call }
  | { wait: 'microtask' | 'task' }
  | { blockLog: boolean }
  | { failAppend: 'refused' | 'stored' | 'lost' }
  | { save: true }
  | { snapshot: true }
  | { readOffset: number }
  | { tick: number }
>;
const steps: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ call }) },
  { weight: 5, arbitrary: fc.record({ wait: fc.constantFrom('microtask' as const, 'task' as const) }) },
  { weight: 3, arbitrary: fc.record({ blockLog: fc.boolean() }) },
  {
    weight: 1,
    arbitrary: fc.record({ failAppend: fc.constantFrom('refused' as const, 'stored' as const, 'lost' as const) }),
  },
  { weight: 1, arbitrary: fc.constant({ save: true } as const) },
  { weight: 1, arbitrary: fc.constant({ snapshot: true } as const) },
  { weight: 2, arbitrary: fc.record({ readOffset: fc.nat(99) }) },
  { weight: 1, arbitrary: fc.record({ tick: fc.integer({ min: -5, max: 5 }) }) },
);
const sessionOptions = fc.record({
  steps: fc.array(steps, { maxLength: 40, size: 'max' }),
  keep: fc.constantFrom('all' as const, { batches: 0 }, { batches: 2 }, { batches: 10 }, { ageMs: 3 }),
  every: fc.constantFrom(1, 3, 10, 1000),
  damage: fc.boolean(),
  nested: fc.array(call, { maxLength: 4 }),
});

const task = () => new Promise((resolve) => setTimeout(resolve));

/** Returns a function that blocks appends to the log, or releases them. */
function blockerOf(medium: MemoryMedium): (isBlocked: boolean) => void {
  let release = (): void => {};
  return (isBlocked) => {
    release();
    release = () => {};
    medium.gate = isBlocked ? new Promise((resolve) => (release = resolve)) : undefined;
  };
}

async function run(list: readonly Step[], session: Session, world: World): Promise<void> {
  const block = blockerOf(world.medium);
  const saves: Promise<unknown>[] = [];
  for (const step of list) {
    if ('call' in step) session.call(step.call);
    else if ('blockLog' in step) block(step.blockLog);
    else if ('failAppend' in step) world.medium.fault = step.failAppend;
    else if ('save' in step) saves.push(session.store.saveSnapshot());
    else if ('readOffset' in step) session.look(step.readOffset % (session.store.head + 1));
    else if ('tick' in step) world.clock += step.tick;
    else if ('snapshot' in step) saves.push(session.store.snapshot().toBytes().then(readSnapshot));
    else if (step.wait === 'task') await task();
    else await Promise.resolve();
    expect(session.store.head).toBeLessThan(world.states.length);
  }
  block(false);
  const closing = session.close();
  await Promise.all(saves);
  await closing;
  world.medium.fault = undefined;
}

/** Damages the newest snapshot, if an older one or the complete log can replace it. Returns its offset. */
function damage({ snapshots, floor }: MemoryMedium): number | undefined {
  const [newest, ...others] = [...snapshots.keys()].sort((a, b) => b - a);
  if (newest === undefined || (others.length === 0 && floor > 1)) return undefined;
  snapshots.get(newest)![snapshots.get(newest)!.length >> 1]! ^= 1;
  return newest;
}

/** Checks that a store created from a snapshot has the same state. */
async function expectSnapshotEquals(session: Session): Promise<void> {
  const bytes = await session.store.snapshot().toBytes();
  const snapshot = await readSnapshot(bytes);
  const { lineage } = session.store;
  const twin = createStore({ tables, snapshot, lineage, idWindow: ID_WINDOW });
  expect(await twin.snapshot().toBytes()).toEqual(bytes);
  expect(session.store.stateHash()).toBe(snapshot.stateHash);
  twin.check();
}

it('a store on a log equals a model, even if appends fail, and recovers all acknowledged transactions', async () => {
  const sessions = fc.array(sessionOptions, { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(sessions, async (all) => {
      const medium = new MemoryMedium();
      const initial = { rows: new Map(), sequence: 0, id: undefined };
      const world: World = { medium, states: [initial], given: new Map(), clock: 1000 };
      for (const { steps: list, keep, every, damage: isDamaged, nested } of all) {
        const session = new Session(world, nested);
        await session.open(keep, every);
        await run(list, session, world);
        expect(session.errors).toEqual([]);
        const damaged = isDamaged ? damage(medium) : undefined;
        const reopened = new Session(world);
        await reopened.open('all', 1000);
        expect(reopened.errors).toMatchObject(damaged === undefined ? [] : [{ code: 'Damaged' }]);
        await expectSnapshotEquals(reopened);
        await reopened.close();
        if (damaged !== undefined) medium.snapshots.delete(damaged);
      }
    }),
    { numRuns: runs(60) },
  );
});

it('a store with an index that has become unique opens only if no two rows have the same key', async () => {
  const Row = t.strict({ id: t.string, n: t.number });
  const uniqueTables = { items: table(Row, { primaryKey: 'id', indexes: { byN: { on: ['n'], unique: true } } }) };
  const put = fc.record({ id, n: fc.integer({ min: 0, max: 9 }) });
  const batches = fc.array(fc.array(put, { minLength: 1, maxLength: 3 }), { maxLength: 5 });
  await fc.assert(
    fc.property(batches, fc.nat(5), async (all, saveAt) => {
      const medium = new MemoryMedium();
      const store = await openStore({ tables, log: medium.plan() });
      for (const [i, rows] of all.entries()) {
        await store.transact((tx) => rows.map((row) => tx.items.put(row)));
        if (i === saveAt) await store.saveSnapshot();
      }
      const ns = [...store.now().items.scan()].map(({ n }) => n);
      await store.close();
      const isUnique = new Set(ns).size === ns.length;
      const opening = openStore({ tables: uniqueTables, log: medium.plan() });
      if (!isUnique) {
        await expect(opening).rejects.toMatchObject({ code: 'UniqueViolation', index: 'byN' });
        return;
      }
      const reopened = await opening;
      expect([...reopened.now().items.scan()].map(({ n }) => n)).toEqual(ns);
      reopened.check();
      await reopened.close();
    }),
    { numRuns: runs(60) },
  );
});
