import * as t from 'io-ts';
import { lastValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { openStore, readAt, table, timeline, type MemoirError } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { count, groupBy, sum } from '../../../src/entries/folds.js';
import { fileLog } from '../../../src/entries/log-file.js';
import type { LogPlan } from '../../../src/log/byte-log.js';
import { TestRandom } from '../../support/random/test-random.js';

function inFolder(): LogPlan {
  return fileLog({ dir: testFolder() });
}

function inDatabase(): LogPlan {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
}

const LOGS = [
  ['a folder', inFolder, { retain: 'all' }],
  ['a shared log', inDatabase, { retain: 'all' }],
  ['a shared log beyond memory', inDatabase, { retain: 'all', keep: { batches: 1 } }],
] as const;

const User = t.strict({ id: t.number, email: t.string, n: t.number });
type User = t.TypeOf<typeof User>;
const tables = { users: table(User, { primaryKey: 'id' }) };
const byEmail = {
  tables: { users: table(User, { primaryKey: 'email' }) },
  migrate: { users: { 2: (row: User) => row } },
};
const EMAILS = ['a', 'b', 'c'];
const REFUSED = 'SchemaIncompatible';
const orCode = (read: Promise<unknown>) => read.catch((error: MemoirError) => error.code);

/** Writes users that share emails at times, but not in the end. Returns the rows by offset. */
async function writeUsers(log: LogPlan, random: TestRandom): Promise<User[][]> {
  await using store = await openStore({ tables, log, retain: 'all' });
  const states: User[][] = [[]];
  for (let n = 0; n < 24; n++) {
    const id = n < 22 ? random.below(3) : n - 22;
    const row = n < 22 && random.bool(0.7) ? { id, email: random.pick(EMAILS), n } : undefined;
    await store.transact((tx) => void (row ? tx.users.put(row) : tx.users.has(id) && tx.users.delete(id)));
    states[store.head] = store.read((db) => [...db.users.scan()]);
  }
  await store.saveSnapshot();
  return states;
}

describe.each(LOGS)('the past before a new primary key, in %s', (_, newLog, options) => {
  it.each([1, 2, 3, 4, 5, 6])('is exact, and refused only where two rows have one key (seed %i)', async (seed) => {
    const log = newLog();
    const random = new TestRandom(seed);
    const states = await writeUsers(log, random);
    await using store = await openStore({ ...byEmail, log, ...options });
    const rowAt = (offset: number, email: string) => {
      const rows = states[offset]!.filter((row) => row.email === email);
      return rows.length > 1 ? REFUSED : rows[0];
    };
    const isUnique = (offset: number) => EMAILS.every((email) => rowAt(offset, email) !== REFUSED);
    for (let round = 0; round < 40; round++) {
      const email = random.pick(EMAILS);
      const from = random.below(states.length);
      const to = from + random.below(states.length - from);
      expect(await orCode(readAt(store, to, (db) => db.users.get(email)))).toEqual(rowAt(to, email));
      const scanned = readAt(store, from, (db) => [...db.users.scan({ prefix: [email] })][0]);
      expect(await orCode(scanned)).toEqual(rowAt(from, email));
      expect(await orCode(readAt(store, from, (db) => db.users.size))).toBe(
        isUnique(from) ? states[from]!.length : REFUSED,
      );

      const rows = states.map((_rows, offset) => rowAt(offset, email)).slice(from, to + 1);
      const last = lastValueFrom(timeline(store, (db) => db.users.get(email), { from, to }));
      expect(await orCode(last.then(({ value }) => value))).toEqual(rows.includes(REFUSED) ? REFUSED : rows.at(-1));
      const history = await orCode(store.history('users', email, { from: from + 1, to }));
      const versions = rows.slice(1).filter((row, i) => row !== rows[i]);
      if (rows.some((row) => row !== REFUSED))
        expect(history).toEqual(
          rows.includes(REFUSED) ? REFUSED : versions.map((after) => expect.objectContaining({ after })),
        );

      if (!isUnique(from) || !isUnique(to)) continue;
      const change = (await store.diff(to, from)).find(({ key }) => key === email);
      expect(change && [change.after, change.before]).toEqual(
        rows[0] === rows.at(-1) ? undefined : [rows[0], rows.at(-1)],
      );
    }
  });
});

describe.each(LOGS)('the recorded past of a projection, in %s', (_, newLog, options) => {
  const counted = groupBy({ name: 'totals', of: tables, by: 'email', measures: { users: count() } });
  const summed = groupBy({ name: 'totals', of: tables, by: 'email', measures: { users: count(), n: sum('n') } });

  /** Batch 4 builds the projection of the second release. */
  async function afterRelease(projections: (typeof counted)[]) {
    const log = newLog();
    const warnings: unknown[] = [];
    const old = await openStore({ tables, projections, log, ...options });
    for (const id of [1, 2, 3]) await old.transact((tx) => tx.users.put({ id, email: 'a', n: 1 }));
    await old.close();
    const release = { tables, projections: [summed], projectionPast: 'recorded' as const, log, ...options };
    const open = () => openStore({ ...release, onError: (e) => warnings.push(e) });
    const next = await open();
    await next.waitFor(4);
    for (const email of ['a', 'b']) await next.transact((tx) => tx.users.put({ id: next.head, email, n: 1 }));
    await next.saveSnapshot();
    await next.close();
    const store = await open();
    onTestFinished(() => store.close());
    const counts = async (key: string, range = {}) =>
      (await store.history('totals', key, range)).map(({ after }) => after?.users);
    return { store, counts, warnings };
  }

  it('is refused for offsets before the projection changed', async () => {
    const { store, counts } = await afterRelease([counted]);
    const points = timeline(store, (db) => db.totals.size, { from: 1, to: store.head });
    const reads = [counts('a', { from: 1 }), counts('a', { from: 1, to: 2 }), counts('b'), lastValueFrom(points)];
    expect(await Promise.all(reads.map(orCode))).toEqual(reads.map(() => 'ProjectionStale'));
  });

  it('begins at the rebuild: an earlier history or diff is refused', async () => {
    const { store, counts, warnings } = await afterRelease([counted]);
    await store.diff(4, 6);
    expect([await counts('a', { from: 4 }), warnings]).toEqual([[3, 4], []]);
    expect(await orCode(counts('a'))).toBe('ProjectionStale');
    expect(await orCode(store.diff(1, 6))).toBe('ProjectionStale');
    expect(await store.diff(1, 6, { tables: ['users'] })).toHaveLength(4);
  });

  it('begins at the build of an added projection', async () => {
    const { counts } = await afterRelease([]);
    expect(await orCode(counts('a'))).toBe('ProjectionStale');
    expect(await counts('a', { from: 4 })).toEqual([3, 4]);
  });

  it('is exact or refused after a change that was rolled back', async () => {
    const log = newLog();
    const sizes = new Map<number, number>();
    for (const [id, projection] of [counted, summed, counted, summed].entries()) {
      await using store = await openStore({ tables, projections: [projection], log, ...options });
      await store.waitFor(2 * id);
      await store.transact((tx) => tx.users.put({ id: id % 2, email: `e${id}`, n: 1 }));
      sizes.set(
        store.head,
        store.read((db) => db.totals.size),
      );
      await store.saveSnapshot();
    }
    await using store = await openStore({ tables, projections: [summed], log, ...options });
    for (const [offset, size] of sizes)
      expect([size, 'ProjectionStale']).toContain(await orCode(readAt(store, offset, (db) => db.totals.size)));
  });
});

describe.each(LOGS.slice(0, 2))('a read-only store with a small `keep`, on %s', (_, newLog) => {
  it('reads retained batches from the log, and says "not in memory" for their state hashes', async () => {
    const log = newLog();
    const states = await writeUsers(log, new TestRandom(1));
    await using reader = await openStore({ tables, log, readOnly: true, keep: { batches: 1 }, stateHash: true });
    expect(await readAt(reader, 2, (db) => [...db.users.scan()])).toEqual(states[2]);
    expect(() => reader.stateHash(2)).toThrow('the state hash at offset 2 is not in memory');
  });
});
