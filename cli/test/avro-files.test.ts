import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';

import * as t from 'io-ts';
import { date, describeSchema, json, openStore, table } from 'memoir';
import { beginBlock, ByteWriter, containerHead } from 'memoir/internal/avro';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { parseSchema } from '../src/data/schema.js';
import { memoir, memoirIn, root } from './support/memoir.js';
import { events, modulePath, tables, type Order } from './support/order-store.js';
import { readRows } from './support/read-file.js';

const fixture = (name: string) => readFileSync(join(root, `test/compatibility/golden/fastavro/${name}.avro`));
const SYNC = '0123456789abcdef';
const ORDERS = [
  {
    id: -(2n ** 63n),
    status: 'PENDING',
    paid: null,
    total: '-0.05',
    payment: { last4: '4242' },
    lines: [],
    tags: {},
    hash: Uint8Array.of(0, 255),
  },
  {
    id: 2n ** 63n - 1n,
    status: 'PAID',
    note: 'Grüße 😀',
    paid: new Date('2026-03-01T10:30:00.123Z'),
    total: '12345678901234567890.10',
    payment: { account: 7n },
    lines: [{ count: 2, weight: 0.5 }],
    tags: { ['__proto__']: 1, b: 1.5, c: 'x', d: true },
    hash: Uint8Array.of(97, 98),
  },
] as unknown as readonly [Order, Order];

const orders = parseSchema(describeSchema({ tables })).tables[0]!;

async function importFile(content: Uint8Array, ...flags: readonly string[]) {
  const file = join(testFolder(), 'orders.avro');
  const dir = join(testFolder(), 'data');
  writeFileSync(file, content);
  return { dir, ...(await memoir('import', dir, 'orders', file, '--definitions', modulePath, '--create', ...flags)) };
}

async function exportRows(rows: readonly Order[], ...flags: readonly string[]) {
  const dir = testFolder();
  await using store = await openStore({ tables, events, log: fileLog({ dir, codec: json }) });
  await store.transact((tx) => rows.forEach((row) => tx.orders.put(row)), { evenEmpty: true });
  const chunks: Uint8Array[] = [];
  const session = { onBytes: (bytes: Uint8Array) => chunks.push(bytes) };
  const ended = await memoirIn(session, 'export', dir, 'orders', '--format', 'avro', ...flags);
  return { ...ended, dir, chunks, file: Buffer.concat(chunks) };
}

describe('import of files that fastavro wrote', () => {
  it.each(['null', 'deflate', 'snappy'])('stores the exact rows with the codec %s', async (codec) => {
    const { dir, ...ended } = await importFile(fixture(`orders-${codec}`));
    expect(ended).toEqual({ code: 0, out: 'orders: 2 new\n', err: '' });
    await using store = await openStore({ tables, events, log: fileLog({ dir }) });
    expect(store.read((db) => [...db.orders.scan()])).toEqual(ORDERS);
  });

  it('recognises standard input that arrives byte by byte', async () => {
    const input = Readable.from([...fixture('orders-snappy')].map((byte) => Uint8Array.of(byte)));
    const ended = await memoirIn(
      { input },
      'import',
      testFolder(),
      'orders',
      '-',
      '--definitions',
      modulePath,
      '--create',
    );
    expect(ended.out).toBe('orders: 2 new\n');
  });

  it('validates the rows after --map', async () => {
    const ended = await importFile(fixture('orders-null'), '--map', 'total=');
    expect(ended).toMatchObject({ code: 6, out: expect.stringMatching(/line 2: .*total/) });
  });

  const FIELDS = 'safe unsafe day millis micros nanos never local time price whole large text'.split(' ');

  /** Reads one field of values.avro into a field of this codec. */
  async function readField(name: string, codec: t.Mixed, flags: readonly string[]) {
    const values = table(t.type({ id: t.string, value: codec }), { primaryKey: 'id' });
    const schema = parseSchema(describeSchema({ tables: { values } })).tables[0]!;
    const map = FIELDS.flatMap((field) => ['--map', `${field}=${field === name ? 'value' : ''}`]);
    return (await readRows(schema, fixture('values'), ...map, ...flags))[0];
  }

  it.each<[string, unknown, t.Mixed, ...string[]]>([
    ['safe', Number.MIN_SAFE_INTEGER, t.Int],
    ['unsafe', 2n ** 53n + 1n, t.union([t.number, t.bigint])],
    ['unsafe', 2 ** 53, t.number, '--round'],
    ['day', '2026-03-01', t.string],
    ['day', new Date('2026-03-01'), date, '--zone', 'UTC'],
    ['millis', new Date(1000), t.union([t.number, t.string, date])],
    ['millis', new Date(1000), t.unknown],
    ['micros', '1969-12-31T23:59:59.999999Z', t.string],
    ['micros', new Date(-1), date, '--round'],
    ['nanos', '2026-03-01T10:30:00.123456789Z', t.string],
    ['nanos', 1772361000123456789n, t.bigint],
    ['local', new Date('2026-03-01T09:30Z'), date, '--zone', 'Europe/Berlin'],
    ['time', 1500, t.number],
    ['price', -19.9, t.number],
    ['whole', 100, t.Int],
    ['whole', 100n, t.bigint],
    ['large', 90071992547409.9, t.number, '--round'],
    ['text', new Date('2026-03-01T10:30Z'), date],
  ])('converts the field %s to %s', async (name, value, codec, ...flags) => {
    expect(await readField(name, codec, flags)).toEqual({ line: 1, row: { value } });
  });

  it.each<[string, string, t.Mixed]>([
    ['unsafe', 'is 9007199254740993, which a number cannot hold', t.number],
    ['day', 'is "2026-03-01", without a time zone', date],
    ['local', 'is "2026-03-01T10:30:00.000", without a time zone', date],
    ['micros', 'is the timestamp-micros 1969-12-31T23:59:59.999999Z', t.union([date, t.number])],
    ['never', 'is a timestamp-millis outside the range', date],
    ['price', 'is the decimal -19.90, which is not an integer', t.bigint],
    ['large', 'is the decimal 90071992547409.91, which as a number', t.number],
  ])('refuses the field %s, which %s', async (name, problem, codec) => {
    expect((await readField(name, codec, []))?.problem).toContain(`value ${problem}`);
  });
});

const record = (name: string, field = 'n', type: unknown = 'int') => ({
  type: 'record',
  name,
  fields: [{ name: field, type }],
});
const connect = (name: string) => ({ type: 'long', 'connect.name': name });
const tagged = (kind: string) => t.type({ kind: t.literal(kind), n: t.number });

/** Reads a field that is encoded as these longs, from a record with the empty name that Polars writes. */
async function readLongs(type: unknown, longs: readonly number[], codec: t.Mixed, zone = 'America/Sao_Paulo') {
  const { bytes, sync } = containerHead(JSON.stringify({ ...record('', 'v', type), namespace: 'db-1.2' }), {});
  const [head, data] = [new ByteWriter(), new ByteWriter()];
  for (const long of longs) data.long(long);
  beginBlock(head, 1, data.at);
  const values = table(t.type({ id: t.string, v: codec }), { primaryKey: 'id' });
  const schema = parseSchema(describeSchema({ tables: { values } })).tables[0]!;
  return (await readRows(schema, Buffer.concat([bytes, head.since(0), data.since(0), sync]), '--zone', zone))[0];
}

describe('import from other writers', () => {
  const day = connect('io.debezium.time.Date');
  const Entry = t.union([tagged('Credit'), tagged('Debit')]);

  it.each<[string, unknown, number[], t.Mixed, unknown]>([
    ['a day without midnight', day, [17_839], date, new Date('2018-11-04T03:00Z')],
    ['the year 1', day, [-719_162], date, new Date('0001-01-01T03:06:28Z')],
    ['a local time', connect('io.debezium.time.MicroTimestamp'), [1000], date, new Date('1970-01-01T03:00:00.001Z')],
    ['an instant', connect('org.apache.kafka.connect.data.Timestamp'), [1], date, new Date(1)],
    ['a long as a string', 'long', [7], t.string, '7'],
    [
      'a number in its branch',
      record('A'),
      [7],
      t.union([t.type({ n: t.string }, 'B'), t.type({ n: t.number }, 'C')]),
      { n: 7 },
    ],
    ['null as absent', ['null', 'string'], [0], t.string, undefined],
    ['a tag from a name', [record('Credit'), record('Debit')], [1, 7], Entry, { kind: 'Debit', n: 7 }],
    ['invalid names', record('a-b', 'c d', ['int', 'db-1.2.a-b']), [1, 0, 7], t.unknown, { 'c d': { 'c d': 7 } }],
  ])('reads %s', async (_, type, longs, codec, v) => {
    expect(await readLongs(type, longs, codec)).toEqual({ line: 1, row: { v } });
  });

  it.each<[string, unknown, t.Mixed]>([
    ['does not declare as a date', 'int', date],
    ['does not select one branch', record('Refund'), Entry],
    ['did not happen', day, date],
  ])('refuses: %s', async (problem, type, codec) => {
    // Samoa skipped this day, 2011-12-30.
    expect((await readLongs(type, [15_338], codec, 'Pacific/Apia'))?.problem).toContain(problem);
  });
});

describe('import of an unreadable Avro file', () => {
  /** Sets a byte, counted from the first block, or from the end if the offset is negative. */
  function changed(codec: string, offset: number, byte: number): Buffer {
    const file = fixture(`orders-${codec}`);
    file[offset + (offset < 0 ? file.length : file.indexOf(SYNC) + SYNC.length)] = byte;
    return file;
  }

  it.each([
    ['unsupported Avro codec "bzip2"', fixture('orders-bzip2')],
    ['is not an Avro container file', Buffer.from('id,status\n')],
    ['invalid Avro schema', containerHead('{"type":"record","name":"a"}', {}).bytes],
    ['is a log or snapshot', readFileSync(join(root, 'test/compatibility/golden/node/log-0000000000000005.avro'))],
    ['checksum does not match', changed('snappy', -17, 0)],
    ['sync marker does not match', changed('null', -1, 0)],
    ['data after its last record', changed('null', 0, 0)],
    ['declares -1 records', changed('null', 0, 1)],
    ['is damaged in the block at byte', changed('null', 0, 4)],
    ['invalid block type', changed('deflate', 2, 0xff)],
  ])('writes nothing, and reports: %s', async (message, content) => {
    const ended = await importFile(content, '--skip-refused');
    expect(ended).toMatchObject({ code: 2, err: expect.stringContaining(message) });
    expect(existsSync(ended.dir)).toBe(false);
  });

  it('detects a cut at any byte but the end of a block', async () => {
    const file = fixture('orders-deflate');
    const cuts = Array.from(file, (_, length) => file.subarray(0, length));
    for (const cut of cuts.filter((one) => !one.toString('latin1').endsWith(SYNC)))
      await expect(readRows(orders, cut, '--format', 'avro')).rejects.toThrow('is truncated');
  });
});

describe('export as Avro', () => {
  it.each(['null', 'deflate', 'snappy'])('streams blocks with the codec %s that import reads', async (codec) => {
    const rows = [1n, 2n, 3n].map((id) => ({ ...ORDERS[1], id, note: `${id} `.repeat(20_000) }));
    const { file, chunks } = await exportRows(rows, '--compression', codec);
    expect(chunks, 'the header, two blocks and the last marker').toHaveLength(4);
    expect(file.length < 20_000).toBe(codec !== 'null');
    expect((await readRows(orders, file)).map((one) => one.problem ?? one.row)).toEqual(rows);
  });

  it('writes an empty table', async () => {
    expect(await readRows(orders, (await exportRows([])).file, '--format', 'avro')).toEqual([]);
  });

  it('names an integer beyond 64 bits, and leaves output that does not pass for complete', async () => {
    const first = { ...ORDERS[0], note: 'x'.repeat(70_000) };
    const ended = await exportRows([first, { ...ORDERS[0], id: 5n, payment: { account: 2n ** 63n } }]);
    expect(ended).toMatchObject({
      code: 6,
      err: expect.stringMatching(/row 5n? of orders .* payment\.account exceeds/),
    });
    await expect(readRows(orders, ended.file)).rejects.toThrow('is truncated');
  });

  it.each([
    ['--bom is for text', '--format', 'avro', '--bom'],
    ['needs --format avro', '--compression', 'snappy'],
    ['Avro is binary', '--format', 'avro'],
  ])('refuses on a terminal: %s', async (message, ...flags) => {
    const ended = await memoirIn({ columns: 80 }, 'export', testFolder(), 'orders', ...flags);
    expect(ended).toMatchObject({ code: 2, err: expect.stringContaining(message) });
  });
});

describe('schema', () => {
  it('prints the schema of an export, from the log or from the definitions', async () => {
    const { dir, file } = await exportRows(ORDERS);
    const { out } = await memoir('schema', dir, '--table', 'orders');
    expect(file.toString()).toContain(JSON.stringify(JSON.parse(out)));
    expect((await memoir('schema', '--definitions', modulePath, '--table', 'orders')).out).toBe(out);
    expect(JSON.parse((await memoir('schema', dir, '--event', 'Paid')).out)).toEqual({
      type: 'record',
      name: 'memoir.events.Paid.Row',
      fields: [{ name: 'sum', type: 'double' }],
    });
  });

  it.each([
    ['no event orders: it has Paid', '--definitions', modulePath, '--event', 'orders'],
    ['pass --table or --event', '--definitions', modulePath],
    ['a URL or --definitions', '--table', 'orders'],
  ])('reports: %s', async (message, ...flags) => {
    expect(await memoir('schema', ...flags)).toMatchObject({ code: 2, err: expect.stringContaining(message) });
  });
});
