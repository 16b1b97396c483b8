import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { bytes, createStore, json, projection, readSnapshot, table, upgrade } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const File = t.strict({ id: t.number, tag: t.string, parts: t.array(bytes) });
const indexes = { byTag: ['tag'] } as const;
const tables = { files: table(File, { primaryKey: 'id', indexes }) };
const events = { Seen: t.strict({ parts: t.array(bytes), bids: t.array(t.number) }) };
const counts = table(t.strict({ id: t.number }), { primaryKey: 'id' });
const file = (id = 1) => ({ id, tag: 'a', parts: [Uint8Array.of(1)] });
const seen = () => ({ parts: [Uint8Array.of(1)], bids: [1, 3, 2] });
const query = queryOn(tables);

function modify(value: unknown): number {
  (value as t.TypeOf<typeof File>).parts[0]![0] = 7;
  return 1;
}

function filesWith(options: object = {}) {
  const store = createStore({ tables, events, ...options });
  store.transact((tx) => tx.files.put(file()));
  return store;
}
type Store = ReturnType<typeof filesWith>;

const SCHEMAS = {
  'io-ts': File,
  'unknown data': t.strict({ id: t.number, tag: t.string, parts: t.unknown }),
  Zod: z.object({ id: z.number(), tag: z.string(), parts: z.unknown() }),
};

describe('stored bytes', () => {
  describe.each(Object.entries(SCHEMAS))('the bytes in a row of %s', (_, schema) => {
    const options = { tables: { files: table(schema as typeof File, { primaryKey: 'id', indexes }) } };

    it.each<[string, (store: Store) => unknown]>([
      ['get', (store) => modify(store.now().files.get(1))],
      ['a scan', (store) => [...store.now().files.scan()].map(modify)],
      ['a page', (store) => store.now().files.page({ limit: 1 }).rows.map(modify)],
      ['a filter', (store) => store.now().files.count({ filter: (row) => modify(row) > 0 })],
      ['the past', (store) => modify(store.asOf(1).files.first('byTag'))],
      ['an unchanged put', (store) => store.transact((tx) => modify(tx.files.put(file())))],
      ['update', (store) => store.transact((tx) => tx.files.update(1, (row) => file(modify(row))))],
      ['transactAsync', (store) => store.transactAsync((tx) => modify(tx.files.get(1)))],
      ['a dry run', (store) => modify(store.with((tx) => tx.files.delete(1)).changes[0]!.before)],
      ['a batch', (store) => modify(store.batch(1).changes[0]!.after)],
      ['history', (store) => modify(store.history('files', 1)[0]!.after)],
      ['diff', (store) => modify(store.diff(0, 1)[0]!.after)],
      ['a stream', (store) => store.changes({ from: 1 }).subscribe(({ changes }) => void modify(changes[0]!.after))],
      ['where', (store) => store.changes({ from: 1, where: ({ after }) => modify(after) > 0 }).subscribe()],
      ['a query', (store) => query('files')(store.now()).map(modify)],
      ['a live query', (store) => store.live(query('files')).subscribe((rows) => void rows.map(modify))],
      ['a live function', (store) => store.live((db) => modify(db.files.get(1))).subscribe()],
    ])('cannot be modified through %s', async (_path, act) => {
      const store = filesWith(options);
      await act(store);
      expect(store.now().files.get(1)).toEqual(file());
      expect(store.batch(1).changes[0]!.after).toEqual(file());
    });

    it('are logged, and reach a live query, when a modified row is put', () => {
      const store = filesWith(options);
      const values: unknown[] = [];
      store.live((db) => db.files.get(1)).subscribe((row) => void values.push(row));
      const { changes } = store.transact((tx) => {
        const row = tx.files.getOrThrow(1);
        modify(row);
        tx.files.put(row);
      });
      const after = { ...file(), parts: [Uint8Array.of(7)] };
      expect(changes).toMatchObject([{ before: file(), after }]);
      expect(values).toEqual([file(), after]);
    });
  });

  it('returns a row with bytes once from a query that finds it in two ranges', () => {
    const store = filesWith();
    store.transact((tx) => {
      for (let id = 2; id < 100; id++) tx.files.put({ ...file(id), tag: 'b' });
    });
    expect(query('files', { where: { $or: [{ id: 1 }, { tag: 'a' }] } })(store.now())).toEqual([file()]);
  });

  it('gives the writer and each subscriber their own bytes of a batch', () => {
    const store = filesWith();
    const received: unknown[] = [];
    store
      .changes()
      .subscribe(({ changes, events: [event], meta }) => [changes[0]!.after, event!.data, meta].map(modify));
    store.changes().subscribe((batch) => received.push(batch));
    const written = store.transact((tx) => void [tx.files.put(file(2)), tx.emit('Seen', seen())], { meta: seen() });
    const unchanged = { changes: [{ after: file(2) }], events: [{ data: seen() }], meta: seen() };
    const held = store.batch(2);
    modify(store.batch(2).events[0]!.data);
    expect([written, ...received, held]).toMatchObject([unchanged, unchanged, unchanged]);
  });

  it('returns a row without bytes as it is stored', () => {
    const store = createStore({ tables: { notes: table(SCHEMAS['unknown data'], { primaryKey: 'id' }) } });
    const { result } = store.transact((tx) => tx.notes.put({ id: 1, tag: 'a', parts: [{}] }));
    expect(store.now().notes.get(1)).toBe(result);
  });

  it('copies bytes under the key `__proto__`', () => {
    const store = createStore({ tables: { notes: table(SCHEMAS['unknown data'], { primaryKey: 'id' }) } });
    const entries = [['__proto__', Uint8Array.of(1)]] as const;
    store.transact((tx) => tx.notes.put({ id: 1, tag: 'a', parts: Object.fromEntries(entries) }));
    expect(Object.entries(store.now().notes.get(1)!.parts as object)).toEqual(entries);
  });

  it('gives copies to the callbacks of an index', () => {
    const spec = { by: (row: unknown) => [modify(row)] as const, where: (row: unknown) => modify(row) > 0 };
    const store = filesWith({ tables: { files: table(File, { primaryKey: 'id', indexes: { spec } }) } });
    expect(store.now().files.get(1)).toEqual(file());
  });

  it.each([json, avro])('gives copies of the rows of a snapshot, also to an upgrade', async (codec) => {
    const snapshot = await readSnapshot(await filesWith({ codec }).snapshot().toBytes(), { codec });
    const upgrades = [upgrade({ name: 'u', from: tables, to: tables, run: (old) => void modify(old.files.get(1)) })];
    const store = createStore({ tables, events, codec, snapshot, upgrades });
    modify(store.now().files.get(1));
    expect(store.now().files.get(1)).toEqual(file());
  });

  it('keeps the bytes of rows, events and meta from a fold', () => {
    const folds = projection({
      name: 'folds',
      sources: tables,
      tables: { counts },
      events,
      on: {
        changes: { files: (tx, { after }) => void [modify(after), modify(tx.files.get(1))] },
        Seen: (_tx, { data }, { meta }) => void [modify(data), modify(meta)],
      },
    });
    const store = filesWith({ projections: [folds] });
    store.transact((tx) => tx.emit('Seen', seen()), { meta: seen() });
    expect(store.now().files.get(1)).toEqual(file());
    expect(store.batch(2)).toMatchObject({ meta: seen(), events: [{ data: seen() }] });
  });
});

describe('a fold that sorts a list of its event', () => {
  const on = { Seen: (_tx: unknown, { data }: { data: { bids: number[] } }) => void data.bids.sort((a, b) => a - b) };
  const loggedBids = (options: object): unknown => {
    const projections = [projection({ name: 'best', tables: { counts }, events, on })];
    const store = filesWith({ projections, ...options });
    return store.transact((tx) => tx.emit('Seen', seen())).events[0]!.data.bids;
  };

  it('sorts a copy', () => {
    expect(loggedBids({})).toEqual([1, 3, 2]);
  });

  it('sorts the event under the rules of version 0 in production mode', () => {
    expect(loggedBids(olderRules({ mode: 'production' }))).toEqual([1, 2, 3]);
  });
});

it('shares bytes in production, and one copy in development, under the rules of version 0', () => {
  const production = filesWith(olderRules({ mode: 'production' }));
  const read = production.transact((tx) => [modify(tx.files.get(1)), tx.files.get(1)!.parts[0]![0]]);
  expect(read.result).toEqual([1, 7]);
  const development = filesWith(olderRules({}));
  expect(development.transact((tx) => tx.files.get(1) === tx.files.get(1)).result).toBe(true);
  development.transact((tx) => modify(tx.files.get(1)));
  expect(development.now().files.get(1)).toEqual(file());
});
