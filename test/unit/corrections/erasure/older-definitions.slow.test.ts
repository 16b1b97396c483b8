import * as t from 'io-ts';
import { json, openStore, table, type DurableStore } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { beforeEach, describe, expect, it } from 'vitest';

import { filesWith } from '../../../support/folders/folder-contents.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

let dir: string;
beforeEach(() => {
  dir = testFolder();
});

const codecs = [avro, json];
const logOf = (codec = avro) => fileLog({ dir, codec, host: { disk: fastDisk } });
const isInFiles = (text: string) => filesWith(text, dir).length > 0;

type Row = Readonly<Record<string, unknown>>;
interface Transaction {
  readonly rows: { insert(row: Row): void; update(key: unknown, fields: Row): void };
}

/** A store with a table `rows`, whatever its definition. */
interface RowStore extends Pick<DurableStore<never>, 'head' | 'batch' | 'snapshot' | 'restore' | 'close'> {
  stateHash(): string;
  saveSnapshot(): Promise<number>;
  asOf(offset: number): Promise<{ readonly rows: { scan(): Iterable<Row> } }>;
  transact(body: (tx: Transaction) => void): Promise<unknown>;
  erase(row: { readonly table: 'rows'; readonly key: unknown }, options?: { readonly fields: Row }): Promise<unknown>;
  [Symbol.asyncDispose](): Promise<void>;
}

const open = async (codec: typeof avro, rows: unknown, options: object = {}) => {
  const store = await openStore({ tables: { rows } as never, log: logOf(codec), stateHash: true, ...options });
  return store as unknown as RowStore;
};

/** All that a store can return, and its state hash. */
const contentOf = async (store: RowStore) => ({
  hash: store.stateHash(),
  batches: await Array.fromAsync({ length: store.head }, (_, i) => store.batch(i + 1)),
  states: await Array.fromAsync({ length: store.head }, async (_, i) => [...(await store.asOf(i + 1)).rows.scan()]),
});

async function insert(codec: typeof avro, rows: unknown, row: Row, saves = false): Promise<void> {
  const store = await open(codec, rows);
  await store.transact((tx) => tx.rows.insert(row));
  if (saves) await store.saveSnapshot();
  await store.close();
}

const rowsWith = (fields: t.Props) => table(t.strict({ id: t.string, ...fields }), { primaryKey: 'id' });

describe.each(codecs)('erasing from rows as $name that are from an older definition', (codec) => {
  const optional = table(t.intersection([t.strict({ id: t.string }), t.partial({ a: t.string })]), {
    primaryKey: 'id',
  });

  it.each([
    ['a text for a literal', rowsWith({ a: t.keyof({ x: null, y: null }) }), rowsWith({ a: t.string }), 'y', 'gone'],
    ['a fraction for an integer', rowsWith({ a: t.Int }), rowsWith({ a: t.number }), 7, 0.5],
    ['null for a text', rowsWith({ a: t.string }), rowsWith({ a: t.union([t.string, t.null]) }), 'old text', null],
    ['nothing for a required field', rowsWith({ a: t.string }), optional, 'old text', undefined],
  ])('refuses %s, and changes nothing', async (_, older, newer, before, after) => {
    await insert(codec, older, { id: 'r1', a: before }, true);
    const store = await open(codec, newer);
    const content = await contentOf(store);
    await expect(eraseAsAdvised(store, { table: 'rows', key: 'r1' }, { fields: { a: after } })).rejects.toMatchObject({
      code: 'SchemaIncompatible',
      message: expect.stringContaining('does not allow one of the new values'),
    });
    expect(await contentOf(store)).toEqual(content);
    await eraseAsAdvised(store, { table: 'rows', key: 'r1' });
    await store.close();
    expect(await logOf(codec).verify()).toMatchObject({ isWhole: true, head: 2 });
    await using again = await open(codec, newer);
    expect((await again.batch(1)).changes).toEqual([]);
  });

  it('keeps the default of a field that they lack, in memory as in the log', async () => {
    await insert(codec, rowsWith({}), { id: 'r1' });
    const newer = table(t.strict({ id: t.string, a: t.string }), {
      primaryKey: 'id',
      fields: { a: { default: 'none' } },
    });
    const store = await open(codec, newer);
    await store.transact((tx) => tx.rows.update('r1', { a: 'a secret' }));
    await eraseAsAdvised(store, { table: 'rows', key: 'r1' }, { fields: { a: 'gone' } });
    const content = await contentOf(store);
    expect(content.states.map(([row]) => row?.['a'])).toEqual(['none', 'gone', 'gone']);
    await store.close();
    await using again = await open(codec, newer);
    expect(await contentOf(again)).toEqual(content);
    expect(isInFiles('secret')).toBe(false);
  });

  it('finds rows by a key whose type has changed from an enum to a string', async () => {
    const key = { primaryKey: ['kind', 'id'] } as const;
    const kind = t.keyof({ x: null, y: null });
    const older = table(t.strict({ kind, id: t.Int, a: t.string }), key);
    await insert(codec, older, { kind: 'y', id: 1, a: 'first secret' });
    const before = await open(codec, older);
    await before.transact((tx) => tx.rows.update(['y', 1], { a: 'other secret' }));
    await before.close();
    await using store = await open(codec, table(t.strict({ kind: t.string, id: t.Int, a: t.string }), key));
    await eraseAsAdvised(store, { table: 'rows', key: ['y', 1] });
    expect(isInFiles('secret')).toBe(false);
  });

  it('refuses to leave a value in a snapshot that a migration step would bring back', async () => {
    const store = await open(codec, rowsWith({ mail: t.string }));
    await store.transact((tx) => tx.rows.insert({ id: 'r1', mail: 'a secret' }));
    await store.restore(await store.snapshot().toBytes());
    await store.close();
    const migrate = { rows: { 2: ({ id, mail }: Row) => ({ id, email: mail }) } };
    await using newer = await open(codec, rowsWith({ email: t.string }), { migrate });
    await expect(
      eraseAsAdvised(newer, { table: 'rows', key: 'r1' }, { fields: { email: 'gone' } }),
    ).rejects.toMatchObject({
      code: 'SchemaIncompatible',
      message: expect.stringContaining('the snapshot of offset 1'),
    });
    await eraseAsAdvised(newer, { table: 'rows', key: 'r1' });
    expect(isInFiles('secret')).toBe(false);
  });
});

it('finds rows of tables that the program no longer defines, if they have an old text', async () => {
  const notes = table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' });
  const rows = table(t.strict({ id: t.string, a: t.string }), { primaryKey: 'id' });
  const older = await openStore({ tables: { rows, notes }, log: logOf() });
  await older.transact((tx) => tx.notes.insert({ id: 'n1', text: 'about Ada Lovelace' }));
  await older.close();
  await using store = await openStore({ tables: { rows }, retired: ['notes'], log: logOf() });
  await store.transact((tx) => tx.rows.insert({ id: 'r1', a: 'Ada Lovelace' }));
  const { kept } = await eraseAsAdvised(store, { table: 'rows', key: 'r1' });
  expect(kept).toMatchObject([{ place: 'all:undefined' }]);
});
