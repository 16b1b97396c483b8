import * as fc from 'fast-check';
import * as t from 'io-ts';
import { createStore, describeSchema, MemoirError, table } from 'memoir';
import { equalAsStored } from 'memoir/internal';
import { expect, it } from 'vitest';

import { fromPairs, NAMES, rows, samples, type Sample } from '../../test/support/codecs/random-codecs.js';
import { runs } from '../../test/support/setup/runs.js';
import { writeContainer } from '../src/avro/write-container.js';
import { parseSchema, type Row, type TableSchema } from '../src/data/schema.js';
import { writeTable } from '../src/output/table-file.js';
import { readRows } from './support/read-file.js';

/** What has a meaning in CSV, in JSON, in a spreadsheet, or for the guesses of `import`. */
const PIECES = [...'\n\r\t\0 ,;|"\'=-\\{[\u00a0\u2028\ufeff😀a1', '\r\n', '\\N', 'null', 'key', 'sep=', '1e999'];
const texts = fc.oneof(
  fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 4 }),
  fc.string({ unit: 'binary' }),
  fc.constantFrom('key;key;key', 'a\0'.repeat(200), '1234567890123456789'),
);
const text: Sample = { codec: t.string, values: texts };
const maybeText: Sample = { codec: t.union([t.string, t.null]), values: fc.option(texts) };

/** Rows with one field of any name, which may be absent. */
const oneField = fc
  .tuple(
    fc.oneof(fc.constantFrom(...NAMES), texts).filter((name) => name !== 'key' && !name.includes('\0')),
    fc.oneof(fc.constantFrom(text, maybeText), samples),
    fc.boolean(),
  )
  .map(([name, { codec, values }, isOptional]): Sample => {
    const props = fromPairs([[name, codec]]) as t.Props;
    const present = values.map((value) => fromPairs([[name, value]]));
    return isOptional
      ? { codec: t.partial(props), values: fc.oneof(present, fc.constant({})) }
      : { codec: t.type(props), values: present };
  });
// A refinement cannot be a part of an intersection in a table.
const manyFields = rows.filter(({ codec }) => !(codec instanceof t.RefinementType));
const noFields: Sample = { codec: t.type({}), values: fc.constant({}) };

/** A table whose rows have one form, or several in which the same field may have other types. */
const tables = fc
  .tuple(
    fc.constantFrom(text, maybeText),
    fc.array(fc.oneof(manyFields, oneField, fc.constant(noFields)), { minLength: 1, maxLength: 3 }),
  )
  .chain(([key, forms]) => {
    const tagOf = (i: number) => (forms.length === 1 ? {} : { form: `form ${i}` });
    const codecs = forms.map(({ codec }, i) =>
      t.intersection([t.type({ key: key.codec, ...(forms.length > 1 && { form: t.literal(`form ${i}`) }) }), codec]),
    );
    const values = forms.map((form, i) =>
      fc
        .tuple(key.values, form.values)
        .map(([one, fields]) => ({ ...(fields as object), ...tagOf(i), key: one as string | null })),
    );
    const codec = codecs.length === 1 ? codecs[0]! : t.union(codecs as unknown as [t.Mixed, t.Mixed]);
    return fc.array(fc.oneof(...values), { minLength: 1, maxLength: 5 }).map((all) => ({
      codec,
      values: all,
      [fc.toStringMethod]: () => `${codec.name}: ${fc.stringify(all)}`,
    }));
  });

/** Discards a case that cannot be a table, for example because two of its types have the same name. */
function tableOf(codec: t.Mixed) {
  try {
    return table(codec as t.Type<{ key: string | null }>, { primaryKey: 'key' });
  } catch (error) {
    fc.pre(!(error instanceof MemoirError && error.code === 'DefinitionInvalid'));
    throw error;
  }
}

async function checkAvro(schema: TableSchema, stored: readonly Row[]): Promise<void> {
  const chunks: Buffer[] = [];
  const write = (piece: string | Uint8Array) => Promise.resolve(void chunks.push(Buffer.from(piece)));
  await writeContainer({ write }, schema, stored, 'null');
  const found = (await readRows(schema, Buffer.concat(chunks))).map((one) => one.problem ?? one.row);
  if (!equalAsStored(stored, found)) expect(found).toEqual(stored);
  expect(equalAsStored(stored, found)).toBe(true);
}

it('import reads what export wrote, for any table and any values', async () => {
  await fc.assert(
    fc.property(tables, async ({ codec, values }) => {
      const definitions = { tables: { all: tableOf(codec) } };
      const schema = parseSchema(describeSchema(definitions)).tables[0]!;
      using store = createStore(definitions);
      // Some values of a codec cannot be stored, such as undefined in a list.
      const valid = values.filter((row) => store.with((tx) => tx.all.put(row)).violations.length === 0);
      fc.pre(valid.length > 0);
      store.transact((tx) => valid.forEach((row) => tx.all.put(row)));
      const stored = store.read((db) => [...db.all.scan()]);
      for (const format of ['csv', 'ndjson', 'json'] as const) {
        let file = '';
        const write = (piece: string) => Promise.resolve(void (file += piece));
        await writeTable({ write } as never, schema, stored, format);
        const read = await readRows(schema, file, '--format', format, '--empty', 'absent');
        const found = read.map((one) => one.problem ?? one.row);
        // `toEqual` shows the difference, but takes some values for equal that are not.
        if (!equalAsStored(stored, found)) expect(found, file).toEqual(stored);
        expect(equalAsStored(stored, found), file).toBe(true);
      }
      await checkAvro(schema, stored);
    }),
    { numRuns: runs(3000) },
  );
});
