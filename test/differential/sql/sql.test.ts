import { beforeAll, expect, it, onTestFinished } from 'vitest';

import { prepare } from '../../../cli/src/sql/prepare.js';
import { randomSeed } from '../../support/random/random-seed.js';
import { runs } from '../../support/setup/runs.js';
import { TestRandom } from '../../support/random/test-random.js';
import { SelectWriter, type RandomSelect } from './random-select.js';
import { forSqlite, randomTables } from './random-tables.js';
import { openSqlite } from './sqlite.js';

const STORES = runs(1000);
const STATEMENTS_PER_STORE = 40;

beforeAll(() => openSqlite().close(), 900_000);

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
