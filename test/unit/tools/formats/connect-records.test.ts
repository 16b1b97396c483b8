import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { toCloudEvents, toDebezium, toKafkaConnect, type KafkaMessage } from '../../../../src/entries/formats.js';
import { bytes, createStore, date, schedule, table } from '../../../../src/entries/index.js';

const people = table(t.strict({ id: t.bigint, name: t.string }), { primaryKey: 'id' });
const open = () => createStore({ tables: { people }, events: { Due: t.strict({ n: t.number }) }, clock: () => 5000 });
const load = { offset: 7, at: 5000, changes: [], events: [], tables: ['people'], load: 'l1' };

const payloadOf = ({ value }: KafkaMessage) => value && (JSON.parse(value) as { payload: object }).payload;
const errorWith = (fields: object) => expect.objectContaining(fields) as Error;

/** The record of a row that is inserted into a table with these fields. */
function inserted(fields: t.Props, row: object, primaryKey: string | string[] = 'id', name = 'rows'): KafkaMessage {
  const store = createStore({ tables: { [name]: table(t.strict(fields), { primaryKey: primaryKey as never }) } });
  store.transact((tx) => tx[name]!.insert(row as never));
  return toKafkaConnect(store.batch(1), { store })[0]!;
}

describe('toKafkaConnect', () => {
  it('gives a record for each change, and a tombstone after a delete record', () => {
    const store = open();
    store.transact((tx) => tx.people.insert({ id: 1n, name: 'Ada' }));
    store.transact((tx) => tx.people.update(1n, { name: 'Bea' }));
    store.transact((tx) => tx.people.delete(1n));
    const records = [1, 2, 3].flatMap((at) => toKafkaConnect(store.batch(at), { store, source: 'shop' }));
    const source = { name: 'shop', table: 'people', lineage: store.lineage, offset: 1, snapshot: 'false' };
    expect(records.map(payloadOf)).toMatchObject([
      { op: 'c', before: null, after: { id: 1, name: 'Ada' }, source, ts_ms: 5000 },
      { op: 'u', before: { name: 'Ada' }, after: { name: 'Bea' } },
      { op: 'd', before: { name: 'Bea' }, after: null },
      undefined,
    ]);
    expect(new Set(records.map(({ key }) => key)).size).toBe(1);
  });

  it('marks the rows of a load, and leaves out markers and system tables', () => {
    const store = open();
    store.transact((tx) => {
      tx.people.insert({ id: 1n, name: 'Ada' });
      schedule(tx, 'Due', { n: 1 }, { at: 9000 });
    });
    const records = toKafkaConnect({ ...store.batch(1), load: 'l1' }, { store });
    expect(records.map(payloadOf)).toMatchObject([{ op: 'r', source: { snapshot: 'true' } }]);
    expect(toKafkaConnect({ marker: 'caughtUp', offset: 1 }, { store })).toEqual([]);
  });

  it('gives only the key of an erased row', async () => {
    const store = createStore({ tables: { people } });
    store.transact((tx) => tx.people.insert({ id: 1n, name: 'Ada' }));
    const records: KafkaMessage[] = [];
    store.changes().subscribe((batch) => records.push(...toKafkaConnect(batch, { store })));
    await store.erase({ table: 'people', key: 1n });
    expect(records.map(payloadOf)).toMatchObject([{ op: 'd', before: { id: 1, name: null } }, undefined]);
  });

  const json = '"type":"string","name":"io.debezium.data.Json"';
  const timestamp = '"type":"string","name":"io.debezium.time.ZonedTimestamp"';

  it.each<[string, t.Mixed, unknown, string]>([
    ['false', t.boolean, false, '"type":"boolean"'],
    ['4611686018427387904', t.Int, 2 ** 62, '"type":"int64"'],
    ['9223372036854775807', t.bigint, 2n ** 63n - 1n, '"type":"int64"'],
    ['-1e999', t.number, -Infinity, '"type":"double"'],
    ['null', t.number, NaN, '"type":"double"'],
    ['"1970-01-01T00:00:00.001Z"', date, new Date(1), timestamp],
    ['"//4="', bytes, Uint8Array.of(255, 254), '"type":"bytes"'],
    ['"a"', t.keyof({ a: null, b: null }), 'a', '"type":"string"'],
    ['null', t.union([t.string, t.null]), null, '"type":"string"'],
    ['"[\\"1\\"]"', t.array(t.bigint), [1n], json],
    ['"2"', t.union([t.string, t.number]), 2, json],
  ])('writes %s with its type, in an optional field', (text, codec, x, schema) => {
    const { value } = inserted({ id: t.string, x: codec }, { id: 'a', x });
    expect(value).toContain(`{"field":"x",${schema},"optional":true}`);
    expect(value).toContain(`"after":{"id":"a","x":${text}}`);
  });

  it('refuses an integer that Connect would truncate', () => {
    const error = errorWith({ code: 'RowInvalid', table: 'rows', path: 'x' });
    expect(() => inserted({ id: t.string, x: t.Int }, { id: 'a', x: 2 ** 63 })).toThrow(error);
    expect(() => inserted({ id: t.string, x: t.bigint }, { id: 'a', x: 2n ** 63n })).toThrow(error);
  });

  // Never change these bytes: topics are partitioned and compacted by them.
  it.each<[string, t.Mixed, unknown, string]>([
    ['"é\\""', t.string, 'é"', '"type":"string","optional":false'],
    ['true', t.boolean, true, '"type":"boolean","optional":false'],
    ['3', t.Int, 3, '"type":"int64","optional":false'],
    ['0', t.number, -0, '"type":"double","optional":false'],
    ['9007199254740993', t.bigint, 2n ** 53n + 1n, '"type":"int64","optional":false'],
    ['"1970-01-01T00:00:00.001Z"', date, new Date(1), `${timestamp},"optional":false`],
    ['null', t.union([t.string, t.null]), null, '"type":"string","optional":true'],
    ['"{\\"$bigint\\":\\"1\\"}"', t.union([t.string, t.bigint]), 1n, '"type":"string","optional":false'],
    ['"0"', t.union([t.string, t.number]), -0, '"type":"string","optional":false'],
  ])('keeps the bytes of the key %s', (text, codec, id, schema) => {
    expect(inserted({ id: codec }, { id }).key).toBe(
      `{"schema":{"type":"struct","name":"memoir.Key","fields":[{"field":"id",${schema}}]},"payload":{"id":${text}}}`,
    );
  });

  it('keeps a key when the table is renamed, and fields are added or reordered', () => {
    const { key } = inserted({ a: t.string, b: t.Int }, { a: 'x', b: 1 }, ['b', 'a']);
    expect(key).toContain('"payload":{"b":1,"a":"x"}');
    expect(inserted({ c: t.Int, b: t.Int, a: t.string }, { a: 'x', b: 1, c: 2 }, ['b', 'a'], 'other').key).toBe(key);
  });

  it('deletes a stale key by its bytes, only at the end of a load of its table', () => {
    const { key } = inserted({ id: t.bigint }, { id: 2n ** 53n + 1n });
    const options = { store: open(), staleKeys: { people: new Set([key]) } };
    for (const other of [load, { ...load, marker: 'reset' }, { ...load, marker: 'loaded', tables: [] }])
      expect(toKafkaConnect(other, options)).toEqual([]);
    const records = toKafkaConnect({ ...load, marker: 'loaded' }, options);
    expect(records.map((record) => record.key)).toEqual([key, key]);
    expect(records.map(payloadOf)).toMatchObject([{ op: 'd', after: null }, undefined]);
    expect(records[0]!.value).toContain('"before":{"id":9007199254740993}');
  });

  it.each(['reset', 'loaded'])('refuses keys of another format or type at %s', (marker) => {
    for (const key of ['"1"', inserted({ id: t.number }, { id: 1 }).key]) {
      const convert = () => toKafkaConnect({ ...load, marker }, { store: open(), staleKeys: { people: [key] } });
      expect(convert).toThrow(errorWith({ code: 'SchemaIncompatible', table: 'people' }));
    }
  });

  it.each(['reset', 'loaded'])('needs the stale keys, as strings, at %s', (marker) => {
    const convert = (options: object) => toKafkaConnect({ ...load, marker }, { store: open(), ...options });
    for (const options of [{}, { staleKeys: { people: [new Uint8Array(1)] } }])
      expect(() => convert(options)).toThrow(errorWith({ code: 'OptionInvalid', path: 'staleKeys' }));
    expect(convert({ staleKeys: {} })).toEqual([]);
  });

  it('refuses an array of batches and a single change, as the other formats do', () => {
    const store = open();
    const batch = store.transact((tx) => tx.people.insert({ id: 1n, name: 'Ada' }));
    for (const convert of [toDebezium, toCloudEvents, (input: never) => toKafkaConnect(input, { store })])
      for (const input of [[batch], batch.changes[0], undefined])
        expect(() => convert(input as never)).toThrow(errorWith({ code: 'OptionInvalid', path: 'batch' }));
  });

  it.each([{ store: {} }, { staleKeys: new Set() }, { staleKeys: { peeple: [] } }, { encode: {} }])(
    'refuses the options %o',
    (options) => {
      const convert = () => toKafkaConnect(load, { store: open(), ...options } as never);
      expect(convert).toThrow(errorWith({ code: 'OptionInvalid' }));
    },
  );
});
