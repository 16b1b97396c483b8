import { expect, it, onTestFinished } from 'vitest';

import { prepare } from '../../../../cli/src/sql/prepare.js';
import { randomSeed } from '../../../support/random/random-seed.js';
import { runs } from '../../../support/setup/runs.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { SelectWriter, type RandomSelect } from './random-select.js';
import { forSqlite, randomTables } from './random-tables.js';
import { openSqlite } from './sqlite.js';

const STORES = runs(1000);
const STATEMENTS_PER_STORE = 40;

/** A form in which 1, 1n and true are equal. Numbers are compared with all their digits. */
function comparable(rows: Iterable<readonly unknown[]>, by: RandomSelect['comparedBy']): unknown {
  const textOf = (value: unknown): string => {
    if (typeof value === 'bigint' || Number.isInteger(value)) return String(BigInt(value as number));
    return typeof value === 'number' ? String(value) : JSON.stringify(value);
  };
  const lines = [...rows].map((row) => row.map(forSqlite).map(textOf).join(' '));
  if (by === 'count') return lines.length;
  return by === 'rows' ? lines.sort() : lines;
}

it(`gives the answers of SQLite to random statements (seed ${randomSeed})`, { timeout: 3000 * STORES }, async () => {
  const random = new TestRandom(randomSeed);
  let withRows = 0;
  for (let i = 0; i < STORES; i++) {
    const sqlite = openSqlite();
    onTestFinished(() => sqlite.close());
    const { view, schema } = randomTables(random, sqlite);
    for (let j = 0; j < STATEMENTS_PER_STORE; j++) {
      const { text, comparedBy } = new SelectWriter(random).select();
      const expected = sqlite.prepare(text).raw().all();
      const actual = await prepare(text, schema)
        .then((prepared) => comparable(prepared.rows(view), comparedBy))
        .catch((error: unknown) => error);
      expect(actual, `store ${i}: ${text}`).toEqual(comparable(expected, comparedBy));
      if (expected.length > 0) withRows++;
    }
  }
  expect(withRows / (STORES * STATEMENTS_PER_STORE)).toBeGreaterThan(0.4);
});

const quoted = (texts: string): string[] => texts.split('|').map((text) => `'${text}'`);
const REALS = '0.0 0.5 -0.5 2.5 2.675 1.005 -1.25 0.49 49.47 0.0001 1e-5 1.5e-7 1e15 1e16 1e17 123456.789'.split(' ');
const COUNTS = 'null -9 -4 -2 -1 0 1 2 2.7 4 9 40'.split(' ');
const TEXTS = quoted('|a😀Éb|ßéZz| 12abc|-3.9e1x|+.5|1e|-|0x10|-0|\u00a07|\t7|9007199254740993|Infinity');
const TIMES = quoted(
  '|soon|2026-3-1|2026-13-01|2026-02-30|2026-02-32|0000-01-01|2026-03-01 23:59:59.9999|2026-03-01T00:30+01:00|' +
    '2026-03-01 23:30:00 -01:00|2026-03-01T10:30:00.000z|2026-03-01 10:61',
);

it.each<[string, ...string[][]]>([
  ['round(?, ?)', [...REALS, '1e300', '1e999', '7'], COUNTS],
  ['substr(?, ?)', TEXTS, COUNTS],
  ['substr(?, ?, ?)', ["'a😀Éb'", '12345'], COUNTS, COUNTS],
  ["substr(x'010203', ?, ?) = x'02'", COUNTS, COUNTS],
  ['cast(? as ?)', [...TEXTS, ...REALS, 'true', 'null', '9007199254740993'], ['integer', 'bigint', 'real', 'text']],
  ['?(?)', ['lower', 'upper', 'length'], [...TEXTS, ...REALS, '1e999']],
  ["case when ? then 1 else ? end || ''", ['true', 'false', 'null'], ['2.0', "'a'", 'false']],
  ['date(?)', TIMES],
  [
    'date(? || ? || ? || ?)',
    quoted('2026-03-01|2026-02-31|0000-00-00| 2026-03-01'),
    quoted('| |T|t| T\t|\u00a0'),
    quoted('|00:10|23:59:59.5|10:10.5|10:10:60|25:00|10'),
    quoted('| \n|z |  +01:00 |-14:59|+15:00|+01:60|+0100| UTC| or later'),
  ],
  ["date(?, 'unixepoch')", ['0', '-1', '86399.9', '86399.9999', '1772361000', 'null']],
])('gives the answers of SQLite to %s with unusual values', async (template, ...choices) => {
  const sqlite = openSqlite();
  onTestFinished(() => sqlite.close());
  let statements = [`select ${template}`];
  for (const values of choices)
    statements = statements.flatMap((text) => values.map((value) => text.replace('?', value)));
  for (const text of statements) {
    const actual = (await prepare(text, [])).rows({});
    expect.soft(comparable(actual, 'order'), text).toEqual(comparable(sqlite.prepare(text).raw().all(), 'order'));
  }
});
