import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  checkCompatibility,
  createStore,
  describeSchema,
  event,
  openStore,
  readSnapshot,
  table,
  type Migrate,
  type Tables,
} from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const Old = t.strict({ id: t.string, name: t.string, size: t.Int });
const oldTables = {
  jobs: table(Old, { primaryKey: 'id' }),
  gone: table(t.strict({ k: t.string }), { primaryKey: 'k' }),
};

/** A log and a snapshot of the old tables, with an updated and a deleted row. */
async function writeOldRows(): Promise<{ readonly medium: MemoryMedium; readonly snapshot: Uint8Array }> {
  const medium = new MemoryMedium();
  const store = await openStore({ tables: oldTables, log: medium.plan() });
  await store.transact((tx) => {
    tx.jobs.insert({ id: 'a', name: 'one', size: 1 });
    tx.jobs.insert({ id: 'b', name: 'two', size: 2 });
    tx.gone.insert({ k: 'x' });
  });
  await store.transact((tx) => tx.jobs.update('a', { size: 3 }));
  await store.transact((tx) => tx.jobs.delete('b'));
  const snapshot = await store.snapshot().toBytes();
  await store.close();
  return { medium, snapshot };
}

/** The rows read with new definitions, which are the same from the log and from the snapshot, and the log's changes. */
async function read<const S extends Tables>(tables: S, name: keyof S & string, migrate?: Migrate<S>) {
  const { medium, snapshot } = await writeOldRows();
  const options = migrate === undefined ? { tables } : { tables, migrate };
  const store = await openStore({ ...options, log: medium.plan() });
  const again = createStore({ ...options, snapshot: await readSnapshot(snapshot) });
  const rows = (db: unknown): unknown => [...(db as Record<string, { scan(): Iterable<unknown> }>)[name]!.scan()];
  expect(again.read(rows)).toStrictEqual(store.read(rows));
  const changes = await Array.fromAsync([1, 2, 3], async (offset) => (await store.batch(offset)).changes);
  store.check();
  await store.close();
  return { rows: store.read(rows), changes };
}

describe('rows written by older definitions', () => {
  it('are read with added, renamed, widened and dropped fields', async () => {
    const New = t.intersection([
      t.strict({ id: t.string, title: t.string, size: t.number, level: t.Int }),
      t.partial({ note: t.string }),
    ]);
    const jobs = table(New, {
      primaryKey: 'id',
      indexes: { bySize: ['size'] },
      fields: { title: { aliases: ['name'] }, level: { default: 7 } },
    });
    const { rows, changes } = await read({ jobs }, 'jobs');
    expect(rows).toStrictEqual([{ id: 'a', title: 'one', size: 3, level: 7 }]);
    expect(changes).toStrictEqual([
      [
        {
          table: 'jobs',
          key: 'a',
          kind: 'insert',
          before: undefined,
          after: { id: 'a', title: 'one', size: 1, level: 7 },
        },
        {
          table: 'jobs',
          key: 'b',
          kind: 'insert',
          before: undefined,
          after: { id: 'b', title: 'two', size: 2, level: 7 },
        },
      ],
      [expect.objectContaining({ kind: 'update', before: { id: 'a', title: 'one', size: 1, level: 7 } })],
      [expect.objectContaining({ kind: 'delete', key: 'b', after: undefined })],
    ]);
  });

  it('are read from a renamed table', async () => {
    const { rows } = await read({ tasks: table(Old, { primaryKey: 'id', aliases: ['jobs'] }) }, 'tasks');
    expect(rows).toStrictEqual([{ id: 'a', name: 'one', size: 3 }]);
  });

  it('are logged as deletes, inserts and updates of the new keys if a migration changes the primary key', async () => {
    const medium = new MemoryMedium();
    const store = await openStore({ tables: oldTables, log: medium.plan() });
    await store.transact((tx) => {
      tx.jobs.insert({ id: 'a', name: 'one', size: 1 });
      tx.jobs.insert({ id: 'b', name: 'two', size: 2 });
    });
    await store.transact((tx) => {
      tx.jobs.update('a', { name: 'two' });
      tx.jobs.update('b', { name: 'three' });
    });
    await store.close();
    const jobs = table(t.strict({ name: t.string, was: t.string }), { primaryKey: 'name' });
    const step = ({ name, id }: t.TypeOf<typeof Old>) => ({ name, was: id });
    await using again = await openStore({ tables: { jobs }, log: medium.plan(), migrate: { jobs: { 2: step } } });
    expect([...again.now().jobs.scan()]).toStrictEqual([
      { name: 'three', was: 'b' },
      { name: 'two', was: 'a' },
    ]);
    expect(
      (await again.batch(2)).changes.map(({ kind, key, before, after }) => [kind, key, before?.was, after?.was]),
    ).toEqual([
      ['delete', 'one', 'a', undefined],
      ['update', 'two', 'b', 'a'],
      ['insert', 'three', undefined, 'b'],
    ]);
  });

  it('are rejected if a migration gives two rows the same key', async () => {
    const jobs = table(t.strict({ kind: t.string }), { primaryKey: 'kind' });
    const options = { tables: { jobs }, migrate: { jobs: { 2: () => ({ kind: 'same' }) } } };
    const error = { code: 'SchemaIncompatible', table: 'jobs', key: ['same'], reasons: [expect.any(String)] };
    for (const ids of [[['a', 'b']], [['a'], ['b']]]) {
      const medium = new MemoryMedium();
      const store = await openStore({ tables: oldTables, log: medium.plan() });
      for (const batch of ids)
        await store.transact((tx) => batch.forEach((id) => tx.jobs.insert({ id, name: id, size: 1 })));
      const image = await readSnapshot(await store.snapshot().toBytes());
      await store.close();
      await expect(openStore({ ...options, log: medium.plan() })).rejects.toMatchObject({
        ...error,
        offset: ids.length,
      });
      expect(() => createStore({ ...options, snapshot: image })).toThrow(expect.objectContaining(error));
    }
  });

  it('go through every migration step', async () => {
    const jobs = table(t.strict({ id: t.string, words: t.array(t.string) }), { primaryKey: 'id' });
    const { rows } = await read({ jobs }, 'jobs', {
      jobs: {
        2: (row: { id: string; name: string }) => ({ id: row.id, words: row.name }),
        3: (row: { id: string; words: string }) => ({ ...row, words: [row.words, '!'] }),
      },
    });
    expect(rows).toStrictEqual([{ id: 'a', words: ['one', '!'] }]);
  });

  it('are rejected with all reasons, and the log is unchanged', async () => {
    const New = t.strict({ id: t.string, name: t.Int, must: t.string });
    const tables = { jobs: table(New, { primaryKey: 'id' }) };
    const { medium, snapshot } = await writeOldRows();
    const before = [...medium.entries];
    const error = { code: 'SchemaIncompatible', reasons: [expect.anything(), expect.anything()] };
    await expect(openStore({ tables, log: medium.plan() })).rejects.toMatchObject(error);
    expect(medium.entries).toEqual(before);
    expect(medium.isOpen).toBe(false);
    const image = await readSnapshot(snapshot);
    expect(() => createStore({ tables, snapshot: image })).toThrow(expect.objectContaining(error));
  });

  it('are rejected if a migration throws or returns an invalid row', async () => {
    const tables = { jobs: table(Old, { primaryKey: 'id' }) };
    for (const step of [
      (): never => {
        throw new Error('my error');
      },
      () => ({ id: 1 }),
    ]) {
      const { medium } = await writeOldRows();
      await expect(openStore({ tables, log: medium.plan(), migrate: { jobs: { 2: step } } })).rejects.toMatchObject({
        code: 'SchemaIncompatible',
        message: expect.stringContaining('jobs') as string,
      });
    }
  });

  it('are rejected if they have a newer version', async () => {
    const { medium } = await writeOldRows();
    const jobs = table(Old, { primaryKey: 'id' });
    const step = (row: t.TypeOf<typeof Old>): t.TypeOf<typeof Old> => row;
    const newer = await openStore({ tables: { jobs }, log: medium.plan(), migrate: { jobs: { 2: step } } });
    await newer.transact((tx) => tx.jobs.insert({ id: 'c', name: 'three', size: 3 }));
    await newer.close();
    await expect(openStore({ tables: { jobs }, log: medium.plan() })).rejects.toMatchObject({
      code: 'SchemaIncompatible',
      message: expect.stringContaining('version 2') as string,
    });
  });
});

describe('checkCompatibility', () => {
  it('returns the reasons why a store could not be opened', () => {
    const newer = { tables: { jobs: table(t.strict({ id: t.string, extra: t.string }), { primaryKey: 'id' }) } };
    const reasons = checkCompatibility(describeSchema({ tables: oldTables }), newer);
    expect(reasons).toEqual([expect.stringContaining('extra')]);
    expect(checkCompatibility({ tables: oldTables }, newer)).toEqual(reasons);
    expect(checkCompatibility({ tables: oldTables }, { tables: oldTables })).toEqual([]);
    expect(() => checkCompatibility('{', newer)).toThrow(expect.objectContaining({ code: 'Damaged' }));
  });

  it('lists the reasons for each of two tables that an alias merges', () => {
    const Row = t.strict({ id: t.string });
    const before = {
      tables: { a: table(Row, { primaryKey: 'id' }), b: table(Row, { primaryKey: 'id' }) },
      events: { A: event(Row, {}), B: event(Row, {}) },
    };
    const newer = {
      tables: { c: table(t.strict({ id: t.string, extra: t.string }), { primaryKey: 'id', aliases: ['a', 'b'] }) },
      events: { C: event(Row, { aliases: ['A', 'B'] }) },
    };
    expect(checkCompatibility(before, newer)).toEqual([
      expect.stringContaining('a: row.extra'),
      expect.stringContaining('b: row.extra'),
    ]);
    expect(checkCompatibility({ tables: { a: before.tables.a } }, { tables: newer.tables })).toHaveLength(1);
  });

  it('rejects a changed primary key', () => {
    const newer = { tables: { jobs: table(Old, { primaryKey: 'name' }) } };
    expect(checkCompatibility({ tables: oldTables }, newer)).toEqual([expect.stringContaining('primary key')]);
  });
});

describe('definitions for migrations', () => {
  const define = (options: object) => () => table(Old, { primaryKey: 'id', ...options });
  it.each([
    [{ fields: { nome: {} } }, 'fields.nome'],
    [{ fields: { name: { alias: [] } } }, 'fields.name.alias'],
    [{ fields: { name: { aliases: 'x' } } }, 'fields.name.aliases'],
    [{ fields: { size: { default: 1.5 } } }, 'fields.size.default'],
    [{ aliases: [1] }, 'aliases'],
  ])('reject the table options %j', (options, path) => {
    expect(define(options)).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }));
  });

  it.each([
    [{ other: {} }, 'migrate.other'],
    [{ jobs: { 3: () => ({}) } }, 'migrate.jobs.3'],
    [{ jobs: { 2: 1 } }, 'migrate.jobs.2'],
  ])('reject the migration steps %j', (migrate, path) => {
    expect(() => describeSchema({ tables: oldTables, migrate: migrate as never })).toThrow(
      expect.objectContaining({ code: 'DefinitionInvalid', path }),
    );
  });
});
