import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { toDebezium, type FormatInput } from '../../../../src/entries/formats.js';
import { bytes, createStore, date, event, schedule, table } from '../../../../src/entries/index.js';

const lineage = 'log-1';
const people = table(t.strict({ id: t.string, age: t.number }), { primaryKey: 'id' });
const open = () =>
  createStore({
    tables: { people, staff: people },
    events: { Due: event(t.strict({ n: t.number }), { personal: [] }) },
    clock: () => 5000,
  });

const idsOf = (batch: FormatInput) => toDebezium(batch, { lineage }).map(({ id }) => id);
const insertOf = (key: unknown, name = 'people') =>
  ({ table: name, key, kind: 'insert', before: undefined, after: { id: key } }) as const;
const message = { lineage, offset: 7, at: 5000, changes: [insertOf('ada')], events: [] };

describe('toDebezium', () => {
  it('puts an insert, an update and a deletion into the envelope, without meta', () => {
    const store = open();
    store.transact((tx) => tx.people.insert({ id: 'ada', age: 1 }), { meta: { actor: 'root' } });
    store.transact((tx) => tx.people.update('ada', { age: 2 }));
    store.transact((tx) => tx.people.delete('ada'));
    const [first, ...later] = [1, 2, 3].flatMap((at) => toDebezium(store.batch(at), { lineage, source: 'shop' }));
    expect(first).toStrictEqual({
      id: '1-8224e2f3460d7cb3a640914cc6af497d',
      key: 'ada',
      op: 'c',
      before: null,
      after: { id: 'ada', age: 1 },
      source: {
        connector: 'memoir',
        name: 'shop',
        table: 'people',
        lineage,
        offset: 1,
        snapshot: 'false',
        ts_ms: 5000,
      },
      ts_ms: 5000,
    });
    expect(later).toMatchObject([
      { op: 'u', key: 'ada', before: { age: 1 }, after: { age: 2 } },
      { op: 'd', key: 'ada', before: { age: 2 }, after: null },
    ]);
  });

  it('writes the values that JSON lacks as strings', () => {
    const Row = t.strict({
      at: date,
      n: t.bigint,
      bytes,
      list: t.array(t.number),
      no: t.union([t.string, t.undefined]),
    });
    const store = createStore({ tables: { all: table(Row, { primaryKey: ['at', 'n'] }) } });
    const row = { at: new Date(1), n: 2n ** 62n, bytes: Uint8Array.of(251, 255), list: [0.5, NaN, -Infinity] };
    store.transact((tx) => tx.all.insert({ ...row, no: undefined }));
    const [{ key, after }] = JSON.parse(JSON.stringify(toDebezium(store.batch(1), { lineage })));
    const [at, n] = ['1970-01-01T00:00:00.001Z', '4611686018427387904'];
    expect([key, after]).toEqual([[at, n], { at, n, bytes: '+/8=', list: [0.5, 'NaN', '-Infinity'] }]);
  });

  it('truncates the tables of a reset, reads the rows of a load, and skips other markers', () => {
    const mark = { ...message, changes: [], tables: ['people', 'staff'], load: 'a' };
    expect(toDebezium({ ...mark, marker: 'reset' })).toMatchObject([
      { op: 't', key: null, before: null, after: null, source: { table: 'people' } },
      { op: 't', source: { table: 'staff' } },
    ]);
    expect(toDebezium({ ...message, load: 'a' })).toMatchObject([{ op: 'r', source: { snapshot: 'true' } }]);
    expect(toDebezium({ ...mark, marker: 'loaded' })).toEqual([]);
    for (const marker of ['reset', 'progress', 'caughtUp']) expect(toDebezium({ marker, offset: 7 })).toEqual([]);
  });

  it('skips system tables', () => {
    const store = open();
    store.transact((tx) => schedule(tx, 'Due', { n: 1 }, { at: 9000 }));
    expect(store.batch(1).changes).toHaveLength(1);
    expect(idsOf(store.batch(1))).toEqual([]);
  });

  it('refuses a batch without a lineage, and prefers that of a message', () => {
    const refusal = (path: string) => expect.objectContaining({ code: 'OptionInvalid', path });
    expect(() => toDebezium({ ...message, lineage: undefined })).toThrow(refusal('lineage'));
    expect(() => toDebezium(message, { source: 'my shop' })).toThrow(refusal('source'));
    expect(toDebezium(message, { lineage: 'old' })).toEqual(toDebezium(message));
  });
});

describe('the id of a change', () => {
  it('differs by lineage, offset, load, table, key and kind, and fits into a header', () => {
    const keys = ['1', 1, 1n, ['1', '2'], '1,2', new Date(0), new Date(0).toISOString(), 'ü\r\n'.repeat(1000)];
    const reset = { ...message, marker: 'reset', changes: [], tables: ['people', 'staff'] };
    const ids = [
      message,
      { ...message, lineage: 'log-2' },
      { ...message, offset: 8 },
      { ...message, load: 'a' },
      { ...message, load: 'b' },
      { ...message, changes: [insertOf('ada', 'staff'), ...keys.map((key) => insertOf(key))] },
      {
        ...message,
        changes: [{ ...insertOf('ada'), kind: 'delete', before: { id: 'ada' }, after: undefined } as const],
      },
      { ...reset, load: 'a' },
      { ...reset, load: 'b' },
    ].flatMap(idsOf);
    expect(new Set(ids).size).toBe(19);
    for (const id of ids) expect(id).toMatch(/^\d-[\da-f]{32}$/);
  });

  it('stays when an erasure removes an earlier change of the batch', async () => {
    const store = open();
    store.transact((tx) => ['ada', 'bob'].map((id) => tx.people.insert({ id, age: 1 })));
    const [, bob] = idsOf(store.batch(1));
    await store.erase({ table: 'people', key: 'ada' });
    expect(idsOf(store.batch(1))).toEqual([bob]);
  });
});
