// The tables must equal the records, and have a column for each field and a row for each key. The unit tests of
// `escapeFor` check what the records contain.

import { createHash } from 'node:crypto';

import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { toKafkaConnect } from 'memoir/formats';
import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { PATIENCE, startWithTopics } from './deployment.js';
import { SINKS, startSinks } from './sinks.js';

type Row = Record<string, unknown>;

/** Text that PostgreSQL cannot compress. */
const noisyText = (length: number) =>
  createHash('shake256', { outputLength: length }).digest('base64').slice(0, length);

const ASCII = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code));
const LONG = 'n'.repeat(63);

const KEY_NAMES = ['from', 'userId', 'userid', 'a"b', 'a.b', ' a', '', 'ctid', '名前', `${LONG}1`, `${LONG}2`];
// prettier-ignore
const NAMES = [...new Set([
  ...KEY_NAMES,
  'user', 'order', 'select', 'table', 'null', 'excluded', 'From', 'FROM', 'constructor', 'op', 'after', '__deleted',
  'tableoid', 'xmin', 'cmin', 'xmax', 'cmax', 'oid', 'XMIN', 'xmin_', '__',
  'first name', 'a%22b', '"a"', '`a`', '[a]', ' [a] ', "'a'", '  ', '\u3000a\u2028', '\u00A0a', '\uFEFFa',
  'a--b', 'a/*b', ':name', '?1', '$1', '$$', '{h-schema}', '{fn now()}', 'a\\"b',
  'é', 'e\u0301', 'É', 'ß', 'İ', '😀', '\uD800', '\uDC00', '\uFFFD',
  LONG, 'é'.repeat(32), `${'😀'.repeat(16)}1`, `${'😀'.repeat(16)}2`, '"'.repeat(30), 'n'.repeat(1000),
  ...ASCII.flatMap((character) => [character, `${character}a${character}b${character}`]),
])];
// prettier-ignore
const TEXTS = [
  '', ' ', 'a', 'A', 'a ', 'null', 'NULL', '\0', '\0\0', 'a\0', '␀', '␛', '␛␀', '␛\0', '\uFFFD', '\uFEFFa', '\uFFFF',
  '\\', '\\\\', '\\0', '\\u0000', '\\\0', '\\x00', '\\N', '😀', '👩‍👩‍👧', 'é', 'e\u0301', ASCII.join(''),
  noisyText(2400), noisyText(2401), `${noisyText(20_000)}1`, `${noisyText(20_000)}2`,
  '😀'.repeat(5000), '\0'.repeat(5000),
];
const WIDE_KEY = Array.from({ length: 32 }, (_, i) => `k${i}`);

const stringFields = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, t.string]));
const rowOf = (names: readonly string[], text: string) => Object.fromEntries(names.map((name, i) => [name, text + i]));

/** The sink names a table after its topic. */
const CASES: { topic: string; name: string; fields: t.Props; key: string[]; rows: Row[] }[] = [
  {
    topic: 'order',
    name: 'outboxCloudEvents',
    fields: stringFields(NAMES),
    key: KEY_NAMES,
    rows: ['a', 'b', 'c'].map((text) => rowOf(NAMES, text)),
  },
  {
    topic: 'Order',
    name: 'SchemaChangeValue',
    fields: { id: t.string, text: t.string, json: t.UnknownRecord },
    key: ['id'],
    rows: TEXTS.map((text) => ({ id: text, text, json: { [text]: [text], other: 'a' } })),
  },
  {
    topic: 'shop.order-lines',
    name: `a "b".c-é😀\0${LONG}`,
    fields: { mixed: t.union([t.string, t.number]), id: t.string, n: t.number },
    key: ['mixed', 'id'],
    rows: TEXTS.map((mixed, n) => ({ mixed, id: noisyText(n * 200), n })),
  },
  {
    topic: LONG,
    name: 'ctid',
    fields: stringFields(WIDE_KEY),
    key: WIDE_KEY,
    rows: [1, 73, 74, 5000].map((length) => rowOf(WIDE_KEY, noisyText(length))),
  },
];

/** A store with one table, and a function that writes to it and returns the records. */
function open({ name, fields, key }: (typeof CASES)[number]) {
  const store = createStore({ tables: { [name]: table(t.strict(fields), { primaryKey: key as never }) } });
  const convert = ({ offset }: { offset: number }) =>
    toKafkaConnect(store.batch(offset), { store, escapeFor: 'postgres' });
  return {
    put: (row: Row) => convert(store.transact((tx) => tx[name]!.put(row as never))),
    remove: (row: Row) => convert(store.transact((tx) => tx[name]!.delete(key.map((field) => row[field]) as never))),
  };
}

/** The row of a record, as the client of PostgreSQL returns it. */
function rowIn(value: string): Row {
  const { after } = (JSON.parse(value) as { payload: { after: Row } }).payload;
  if (typeof after['json'] === 'string') after['json'] = JSON.parse(after['json']);
  return after;
}

it('copies every name and every text to PostgreSQL, and merges no columns or keys', async () => {
  const topics = CASES.map(({ topic }) => topic);
  const broker = await startWithTopics(testFolder(), topics);
  const read = await startSinks(broker.address, topics);
  async function expectCopies(topic: string, rows: readonly Row[]): Promise<void> {
    for (const sink of SINKS) {
      const copy = () => read(sink, topic.replaceAll('.', '_'));
      await expect.poll(copy, { ...PATIENCE, message: `${sink}.${topic}` }).toHaveLength(rows.length);
      expect(new Set(await copy())).toEqual(new Set(rows));
    }
  }

  for (const one of CASES) {
    const { put, remove } = open(one);
    const inserts = one.rows.flatMap(put);
    const rows = inserts.map(({ value }) => rowIn(value!));
    expect(Object.keys(rows[0]!)).toHaveLength(Object.keys(one.fields).length);
    // Repeated records update their rows.
    await broker.writeWithKcat(one.topic, [...inserts, ...inserts]);
    await expectCopies(one.topic, rows);
    if ('json' in one.fields)
      expect(await read('plain', one.topic, `distinct "json"::jsonb ->> 'other' as other`)).toEqual([{ other: 'a' }]);

    await broker.writeWithKcat(one.topic, one.rows.slice(1).flatMap(remove));
    await expectCopies(one.topic, rows.slice(0, 1));
  }

  // The sink adds columns with another statement than it creates them.
  const wide = CASES.at(-1)!;
  const added = NAMES.filter((name) => !WIDE_KEY.includes(name));
  const { put } = open({ ...wide, fields: { ...wide.fields, ...stringFields(added) } });
  const records = put({ ...wide.rows[0], ...rowOf(added, 'a') });
  await broker.writeWithKcat(wide.topic, records);
  for (const sink of SINKS) await expect.poll(() => read(sink, LONG), PATIENCE).toEqual([rowIn(records[0]!.value!)]);
});
