import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import avsc from 'avsc';
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { createStore, describeSchema, openStore, readAt, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { runs } from '../../test/support/setup/runs.js';
import { parseSchema } from '../src/data/schema.js';
import { memoir, memoirIn, valuesIn } from './support/memoir.js';
import { readRows } from './support/read-file.js';

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];
const WORDS = [...PRIMITIVES, 'record', 'enum', 'some', 'item', 'events', 'Row', 'Batch', 'toJSON', 'memoir.timers'];
const PIECES = [...'é😀 -./1_x$#"\'\\\n', '_x2d_', '_x6c_ong', 'long'];

const tableNames = fc.oneof(
  fc.constantFrom(...WORDS),
  fc.string({ unit: fc.constantFrom(...PIECES), minLength: 1, maxLength: 3 }),
);
const otherNames = fc.oneof(tableNames, tableNames, fc.constantFrom('constructor', 'toString', 'valueOf'));
const fieldNames = fc.oneof(otherNames, otherNames, fc.constantFrom('', '\ud800'));

/** Has `field` in each place of a field, and `name` as an enum value, a tag, a type, an index and an event. */
function programOf(tableName: string, field: string, name: string) {
  const Named = t.strict({ [field]: t.keyof({ [name]: null, other: null }) }, name);
  const codec: t.Mixed = t.strict({
    id: t.number,
    [field]: t.partial({ [field]: t.union([t.string, t.null]) }),
    named: t.tuple([Named, Named]),
    tagged: t.union([t.strict({ kind: t.literal(name) }), t.strict({ kind: t.literal('other') })]),
  });
  const data = { [field]: name };
  const rows = [1, 2].map((id) => ({ id, [field]: { [field]: null }, named: [data, data], tagged: { kind: name } }));
  const definition = table(codec as t.Type<{ id: number }>, { primaryKey: 'id', indexes: { [name]: ['id'] } });
  return { definitions: { tables: { [tableName]: definition }, events: { [name]: Named } }, rows, data };
}

async function checkNames(tableName: string, field: string, name: string): Promise<void> {
  const { definitions, rows, data } = programOf(tableName, field, name);
  using memory = createStore(definitions);
  memory.transact((tx) => rows.forEach((row) => tx[tableName]!.insert(row)));
  const dir = testFolder();
  for (const row of rows) {
    await using writer = await openStore({ ...definitions, log: fileLog({ dir }) });
    await writer.transact((tx) => {
      tx[tableName]!.insert(row);
      tx.emit(name, data, { stream: name });
    });
    if (row.id === 1) await writer.saveSnapshot();
  }
  await using store = await openStore({ ...definitions, log: fileLog({ dir }) });
  expect(store.read((db) => [...db[tableName]!.scan()])).toEqual(rows);
  expect(await readAt(store, 1, (db) => [...db[tableName]!.scan()])).toEqual([rows[0]]);
  expect(store.lastBatch()?.events).toMatchObject([{ type: name, data }]);

  // Other tools must accept the schemas in the files.
  for (const file of readdirSync(dir).filter((one) => one.endsWith('.avro'))) {
    const { meta } = avsc.extractFileHeader(join(dir, file), { decode: false }) as unknown as Header;
    avsc.Type.forSchema(JSON.parse(String(meta['avro.schema'])) as avsc.Schema);
  }
  expect(valuesIn(await memoir('history', '--json', '--', dir, tableName, '1'))).toHaveLength(1);
  const schema = parseSchema(describeSchema(definitions)).tables.find((one) => one.name === tableName)!;
  for (const format of ['avro', 'json']) {
    const chunks: Buffer[] = [];
    const take = (piece: string | Uint8Array): void => void chunks.push(Buffer.from(piece));
    await memoirIn({ onBytes: take, onWrite: take }, 'export', '--format', format, '--', dir, tableName);
    expect((await readRows(schema, Buffer.concat(chunks))).map((one) => one.problem ?? one.row)).toEqual(rows);
  }
}

interface Header {
  readonly meta: Readonly<Record<string, Buffer>>;
}

it('names that work in memory work in a folder, its history and its exports', async () => {
  const examples = PRIMITIVES.map((name): [string, string, string] => [name, name, name]);
  examples.push(['a', '\ud800', 'b']);
  await fc.assert(fc.property(tableNames, fieldNames, otherNames, checkNames), { examples, numRuns: runs(40) });
});
