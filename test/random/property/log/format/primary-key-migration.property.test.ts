/**
 * Writes random batches with one definition of a table, and opens the log with another one, whose `migrate` function
 * changes the primary key. If two rows have the same new key, in any state, the log must be rejected; otherwise every
 * state must have the migrated rows.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, MemoirError, openStore, readSnapshot, table } from '../../../../../src/entries/index.js';
import { MemoryMedium } from '../../../../support/logs/memory-byte-log.js';
import { runs } from '../../../../support/setup/runs.js';

const Old = t.strict({ id: t.string, name: t.string });
type Old = t.TypeOf<typeof Old>;
const New = t.strict({ a: t.string, b: t.string, was: t.string });
type New = t.TypeOf<typeof New>;

const migrations: readonly ((row: Old) => New)[] = [
  ({ id, name }) => ({ a: name, b: '', was: id }),
  ({ id, name }) => ({ a: name, b: id, was: id }),
  ({ id, name }) => ({ a: id.slice(0, 1), b: name.slice(0, 1), was: id }),
  ({ id, name }) => ({ a: 'x', b: name, was: id }),
];

type Write = { readonly put: Old } | { readonly remove: string };
const ids = fc.constantFrom('a', 'b', 'cd', 'ce', 'f');
const names = fc.constantFrom('k', 'l', 'mn', 'mo', 'p', 'q', 'r', 's');
const put = fc.record({ put: fc.record({ id: ids, name: names }) });
const batches = fc.array(
  fc.array(fc.oneof({ weight: 3, arbitrary: put }, fc.record({ remove: ids })) as fc.Arbitrary<Write>, {
    maxLength: 4,
  }),
  { maxLength: 8 },
);

function write(rows: { put(row: Old): unknown; delete(id: string): unknown }, batch: readonly Write[]): void {
  for (const one of batch) {
    if ('put' in one) rows.put(one.put);
    else rows.delete(one.remove);
  }
}

it('a log opens with the migrated rows, unless two rows of a state have the same new key', async () => {
  let opened = 0;
  const property = fc.property(batches, fc.constantFrom(...migrations), async (history, migrate) => {
    const medium = new MemoryMedium();
    const older = await openStore({ tables: { rows: table(Old, { primaryKey: 'id' }) }, log: medium.plan() });
    for (const batch of history) {
      await older.transact((tx) => write(tx.rows, batch));
    }
    const states = await Array.fromAsync({ length: older.head + 1 }, async (_, offset) => [
      ...(await older.asOf(offset)).rows.scan(),
    ]);
    const snapshot = await readSnapshot(await older.snapshot().toBytes());
    await older.close();

    const newer = { tables: { rows: table(New, { primaryKey: ['a', 'b'] }) }, migrate: { rows: { 2: migrate } } };
    const migrated = states.map((rows) => rows.map(migrate));
    const load = (): New[] => [
      ...createStore({ ...newer, snapshot })
        .now()
        .rows.scan(),
    ];
    if (hasEqualKeys(migrated.at(-1)!)) expect(load).toThrow(expect.objectContaining({ code: 'SchemaIncompatible' }));
    if (migrated.some(hasEqualKeys)) {
      const opening = openStore({ ...newer, log: medium.plan() });
      await expect(opening).rejects.toMatchObject({ code: 'SchemaIncompatible' });
      return;
    }
    opened++;
    await using store = await openStore({ ...newer, log: medium.plan() });
    expect([...store.now().rows.scan()]).toStrictEqual(load());
    for (const [offset, rows] of migrated.entries())
      expect([...(await store.asOf(offset)).rows.scan()]).toStrictEqual(
        rows.toSorted((x, y) => (keyOf(x) < keyOf(y) ? -1 : 1)),
      );
    for (let offset = 1; offset <= store.head; offset++) {
      const keys = (await store.batch(offset)).changes.map(({ key }) => String(key));
      expect(new Set(keys).size).toBe(keys.length);
    }
    store.check();
  });
  await fc.assert(property, { numRuns: runs(100) });
  expect(opened).toBeGreaterThan(0);
});

it('each state before the snapshot from which a log is opened is migrated, or throws SchemaIncompatible', async () => {
  let rejected = 0;
  let opened = 0;
  const property = fc.property(batches, fc.nat(7), fc.constantFrom(...migrations), async (history, saveAt, migrate) => {
    const medium = new MemoryMedium();
    const older = await openStore({ tables: { rows: table(Old, { primaryKey: 'id' }) }, log: medium.plan() });
    for (const [i, batch] of history.entries()) {
      await older.transact((tx) => write(tx.rows, batch));
      if (i === saveAt) await older.saveSnapshot();
    }
    const migrated = await Array.fromAsync({ length: older.head + 1 }, async (_, offset) =>
      [...(await older.asOf(offset)).rows.scan()].map(migrate),
    );
    const [saved = 0] = medium.snapshots.keys();
    await older.close();
    if (migrated.slice(saved).some(hasEqualKeys)) return;

    const newer = { tables: { rows: table(New, { primaryKey: ['a', 'b'] }) }, migrate: { rows: { 2: migrate } } };
    const opening = openStore({ ...newer, log: medium.plan() });
    // A batch that writes two rows with the same new key is rejected when it is read, even before the snapshot.
    if (migrated.some(hasEqualKeys) && (await errorCode(opening)) === 'SchemaIncompatible') return;
    await using store = await opening;
    for (const [offset, rows] of [...migrated.entries()].toReversed()) {
      const actual = await scanned(store.asOf(offset));
      if (actual === 'SchemaIncompatible') {
        expect(migrated.some(hasEqualKeys)).toBe(true);
        rejected++;
        continue;
      }
      expect(hasEqualKeys(rows)).toBe(false);
      expect(actual).toStrictEqual(rows.toSorted((x, y) => (keyOf(x) < keyOf(y) ? -1 : 1)));
      opened++;
    }
    store.check();
  });
  const equalKeys: Write[][] = [
    [{ put: { id: 'cd', name: 'k' } }],
    [{ put: { id: 'ce', name: 'k' } }],
    [{ remove: 'ce' }],
  ];
  await fc.assert(property, { numRuns: runs(200), examples: [[equalKeys, 2, migrations[2]!]] });
  expect(rejected).toBeGreaterThan(0);
  expect(opened).toBeGreaterThan(0);
});

const errorCode = (opening: Promise<unknown>): Promise<unknown> =>
  opening.then(
    () => undefined,
    (error: unknown) => (error as MemoirError).code,
  );

/** The rows of a view, or the code of the error that opening it rejects with. */
async function scanned(view: Promise<{ readonly rows: { scan(): Iterable<New> } }>): Promise<readonly New[] | string> {
  try {
    return [...(await view).rows.scan()];
  } catch (error) {
    return error instanceof MemoirError ? error.code : String(error);
  }
}

function keyOf({ a, b }: New): string {
  return `${a} ${b}`;
}

function hasEqualKeys(rows: readonly New[]): boolean {
  return new Set(rows.map(keyOf)).size < rows.length;
}
