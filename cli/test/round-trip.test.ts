import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as fc from 'fast-check';
import { openStore } from 'memoir';
import { equalPlain } from 'memoir/internal';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { mark, unmark } from '../src/csv/formulas.js';
import { modulePath, tables } from './support/everything-store.js';
import { memoir } from './support/memoir.js';

const HURTFUL = [
  '',
  ' ',
  ' x ',
  "'",
  "''",
  '=1+1',
  "'=1",
  '-5',
  '+x',
  '@a',
  '\t',
  '\r\n',
  'a\nb',
  'a\rb',
  '\\N',
  "'\\N",
  'null',
  '"',
  ',',
  ';',
  '\ufeff',
];
const texts = fc.oneof(fc.constantFrom(...HURTFUL), fc.string({ unit: 'grapheme', maxLength: 6 }));
const dates = fc.date({ noInvalidDate: true });
const numbers = fc.oneof(fc.double(), fc.constantFrom(-0, NaN, Infinity, -Infinity, 1.234, 1234));
const rows = fc.record(
  {
    id: fc.uuid(),
    text: texts,
    maybe: fc.option(texts),
    number: numbers,
    int: fc.option(fc.maxSafeInteger()),
    big: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
    yes: fc.boolean(),
    at: fc.option(dates),
    bytes: fc.uint8Array({ maxLength: 4 }),
    word: fc.constantFrom('=1', 'a b'),
    list: fc.array(fc.oneof(texts, dates), { maxLength: 3 }),
    map: fc.dictionary(texts, numbers, { maxKeys: 2 }),
    mixed: fc.oneof(texts, numbers, fc.constant(null)),
    object: fc.oneof(
      dates.map((at) => ({ kind: 'a', at })),
      fc.integer().map((n) => ({ kind: 'b', n: BigInt(n) })),
    ),
    any: fc.oneof(texts, dates, fc.constant({ $date: 1 }), fc.constant([1n, null, new Uint8Array([1])])),
  },
  { requiredKeys: ['id', 'text', 'number', 'int', 'yes', 'bytes', 'word', 'list', 'map', 'mixed'] },
);

interface Rows {
  scan(): Iterable<unknown>;
}

it('every value survives an export and an import, in each format', async () => {
  const dir = testFolder();
  const open = (name: string) => openStore({ tables, log: fileLog({ dir: join(dir, name) }) });
  const source = await open('data');
  const sample = await fc.sample(rows, { numRuns: 100, seed: 1 });
  await source.transact((tx) => {
    for (const row of sample) tx.all.insert(row as never);
    for (const [b, a] of HURTFUL.entries()) tx.pairs.insert({ a, b });
  });
  for (const format of ['csv', 'ndjson', 'json']) {
    for (const name of ['all', 'pairs'] as const) {
      const file = join(dir, `${name}.${format}`);
      writeFileSync(file, (await memoir('export', join(dir, 'data'), name, '--format', format, '--bom')).out);
      const options = ['--definitions', modulePath, '--create', '--empty', 'absent'];
      const ended = await memoir('import', join(dir, format), name, file, ...options);
      expect(ended, `${format} ${ended.out} ${ended.err}`).toMatchObject({ code: 0 });
    }
    const copy = await open(format);
    for (const name of ['all', 'pairs'] as const) {
      const [before, after] = [source, copy].map((store): unknown[] => [...(store.now()[name] as Rows).scan()]);
      for (const [i, row] of before!.entries()) if (!equalPlain(row, after![i])) expect(after![i], format).toEqual(row);
      expect(after).toHaveLength(before!.length);
    }
    await copy.close();
  }
  await source.close();
});

it('escapes text that a spreadsheet would run as a formula, and the escaping is reversible', async () => {
  for (const text of ['=1', '+1', '-1', '@x', "'=1", '\tx']) expect(mark(text)).toBe(`'${text}`);
  expect(mark("it's")).toBe("it's");
  expect(mark('\t=1;@x')).toBe("'\t'\u2060=1;'\u2060@x");
  await fc.assert(fc.property(texts, (text) => unmark(mark(text)) === text));
});
