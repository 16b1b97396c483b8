import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { toKafkaConnect, type KafkaConnectOptions, type KafkaMessage } from '../../../../src/entries/formats.js';
import { createStore, table } from '../../../../src/entries/index.js';

type Row = Record<string, unknown>;
type Escaping = Pick<KafkaConnectOptions, 'escapeFor'>;

const POSTGRES: Escaping = { escapeFor: 'postgres' };

function open(fields: t.Props, primaryKey: string[], name = 'rows') {
  const store = createStore({ tables: { [name]: table(t.strict(fields), { primaryKey: primaryKey as never }) } });
  const insert = (row: Row, options = POSTGRES): KafkaMessage => {
    const { offset } = store.transact((tx) => tx[name]!.insert(row as never));
    return toKafkaConnect(store.batch(offset), { store, ...options })[0]!;
  };
  return { store, insert };
}

const keyOf = ({ key }: KafkaMessage) => (JSON.parse(key) as { payload: Record<string, string> }).payload;
const rowOf = ({ value }: KafkaMessage) => (JSON.parse(value!) as { payload: { after: Row } }).payload.after;
const sizeOf = (text: string) => new TextEncoder().encode(text).length;
const errorWith = (fields: object) => expect.objectContaining(fields) as Error;

function columnsOf(names: readonly string[]): string[] {
  const { insert } = open(Object.fromEntries(names.map((name) => [name, t.string])), [names[0]!]);
  return Object.keys(rowOf(insert(Object.fromEntries(names.map((name) => [name, ''])))));
}

/** All texts of at most this many parts. */
function textsOf(parts: readonly string[], length: number): string[] {
  if (length === 0) return [''];
  return [...new Set(['', ...textsOf(parts, length - 1).flatMap((text) => parts.map((part) => text + part))])];
}

// Never change these names and texts: topics are partitioned and compacted by the bytes of keys.
describe("toKafkaConnect with escapeFor: 'postgres'", () => {
  it.each([
    ['a"b', 'a%22b'],
    ['a%22b', 'a%2522b'],
    [' a ', '%20a%20'],
    ['[a]', '%5Ba]'],
    ['`a`', '%60a`'],
    ['a\0\u3000', 'a%00%u3000'],
    ['\uD800', '%uD800'],
    ['', '_'],
    ['xmin', 'xmin_'],
    ['xmin_', 'xmin__'],
    ['n'.repeat(64), `${'n'.repeat(45)}~ce068a195ab380a8%`],
    ['😀'.repeat(16), `${'😀'.repeat(11)}~e1e2db96ab0de400%`],
  ])('writes the name %j as %j, in the schemas and the payloads', (field, name) => {
    const record = open({ [field]: t.string }, [field]).insert({ [field]: 'a' });
    expect([keyOf(record), rowOf(record)]).toEqual([{ [name]: 'a' }, { [name]: 'a' }]);
    for (const text of [record.key, record.value]) expect(text).toContain(`{"field":${JSON.stringify(name)},`);
  });

  it('keeps the names that the sink can quote', () => {
    const names = ['from', 'userId', 'first name', 'a.b-c', "it's", 'a[0]', '名前😀', 'XMIN', 'n'.repeat(63)];
    expect(columnsOf(names)).toEqual(names);
  });

  it('keeps all names apart, within 63 bytes', () => {
    const long = 'n'.repeat(64);
    const names = [...textsOf(['%', '22', '"', '_', 'xmin', ' ', '\uD800', long], 3), ...columnsOf([long])];
    const columns = columnsOf(names);
    expect(columns).toHaveLength(names.length);
    expect(Math.max(...columns.map(sizeOf))).toBe(63);
  });

  it.each([
    ...['', 'C:\\u0000\\', '😀 "é"\n'].map((text) => [text, text]),
    ['a\0b', 'a␀b'],
    ['\\\0', '\\␀'],
    ['␀␛', '␛␀␛␛'],
  ])('writes the text %j as %j, in keys, values and JSON', (text, escaped) => {
    const { insert } = open({ id: t.string, text: t.string, json: t.unknown }, ['id']);
    const record = insert({ id: text, text, json: { [text]: [text] } });
    expect(keyOf(record)).toEqual({ id: escaped });
    expect(rowOf(record)).toEqual({ id: escaped, text: escaped, json: JSON.stringify({ [escaped]: [escaped] }) });
  });

  it('gets no lone surrogate in a text, since the store refuses it', () => {
    const { insert } = open({ id: t.string, json: t.unknown }, ['id']);
    for (const row of [{ id: '\uD800' }, { json: ['\uD800'] }, { json: { '\uD800': 1 } }])
      expect(() => insert({ id: 'a', json: 1, ...row })).toThrow(/lone surrogate/);
  });

  it('cuts a long key to its share of 2,400 bytes, also in the row, and leaves other text whole', () => {
    const { insert } = open({ a: t.string, b: t.string, text: t.string }, ['a', 'b']);
    const record = insert({ a: 'k'.repeat(1200), b: 'k'.repeat(1201), text: 'k'.repeat(5000) });
    const key = {
      a: 'k'.repeat(1200),
      b: `${'k'.repeat(1132)}~4d990ac65ed316b0f0dac1af29efe7506a2bcfda6f14ec7919ab201c3d3ae7b0␛`,
    };
    expect(keyOf(record)).toEqual(key);
    expect(rowOf(record)).toEqual({ ...key, text: 'k'.repeat(5000) });
  });

  it.each([t.string, t.union([t.string, t.number])])('keeps all keys of the type $name apart', (id) => {
    const { insert } = open({ id }, ['id']);
    const texts = textsOf(['\0', '␀', '␛', '\\', 'u0000', '😀'.repeat(600)], 3);
    const keys = texts.map((text) => keyOf(insert({ id: text }))['id']!);
    const imitation = keyOf(insert({ id: keys.find((key) => key.includes('~')) }))['id']!;
    expect(new Set([...keys, imitation]).size).toBe(texts.length + 1);
    expect(keys.filter((key) => sizeOf(key) > 2400 || key.includes('\0') || !key.isWellFormed())).toEqual([]);
  });

  it('deletes a stale key by its escaped bytes, and refuses a topic with the unescaped name', () => {
    const { store, insert } = open({ xmin: t.string }, ['xmin']);
    const loaded = { offset: 1, at: 0, changes: [], events: [], tables: ['rows'], load: 'l1', marker: 'loaded' };
    const remove = ({ key }: KafkaMessage) =>
      toKafkaConnect(loaded, { store, staleKeys: { rows: [key] }, ...POSTGRES });
    expect(remove(insert({ xmin: '␀\0' }))[0]!.value).toContain('"before":{"xmin_":"␛␀␀"}');
    expect(() => remove(insert({ xmin: 'a' }, {}))).toThrow(errorWith({ code: 'SchemaIncompatible' }));
  });

  it('gives no schema a name that the sink treats specially', () => {
    const { value } = open({ id: t.string }, ['id'], 'CloudEvents').insert({ id: 'a' });
    expect(value).toContain('"name":"memoir.cloudevents.Envelope"');
  });

  it('refuses a null in a key', () => {
    const { insert } = open({ a: t.string, b: t.union([t.string, t.null]) }, ['a', 'b']);
    expect(() => insert({ a: 'a', b: null })).toThrow(errorWith({ code: 'RowInvalid', table: 'rows', path: 'b' }));
  });

  it('escapes nothing without the option, and refuses another value of it', () => {
    const { insert } = open({ xmin: t.string, 'a"b': t.string }, ['xmin'], 'CloudEvents');
    const row = { xmin: '\0'.repeat(3000), 'a"b': '␀' };
    const record = insert(row, {});
    expect(rowOf(record)).toEqual(row);
    expect(record.value).toContain('"name":"memoir.CloudEvents.Envelope"');
    const convert = () => insert({ ...row, xmin: 'a' }, { escapeFor: 'mysql' as never });
    expect(convert).toThrow(errorWith({ code: 'OptionInvalid', path: 'escapeFor' }));
  });
});
