import { queryOnView } from 'memoir/internal';
import type { Query } from 'memoir/query';
import { expect, it, onTestFinished } from 'vitest';

import { randomSeed } from '../../../support/random/random-seed.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { runs } from '../../../support/setup/runs.js';
import { randomTables, TABLES, VALUES } from './random-tables.js';
import { openSqlite } from './sqlite.js';

const STORES = runs(200);

const RELATIONS = {
  ta: {
    parent: { table: 'tb', on: { i: 'id', part: 'part' }, one: true },
    children: { table: 'tc', on: { id: 'j' } },
  },
};

/** The names that a query can order by, in SQL. */
const TERMS = {
  r: 'ta.r',
  'parent.s': 'parent.s',
  'parent.u': 'parent.u',
  'parent.due': 'parent.due',
  'children.$count': '(select count(*) from tc where tc.j = ta.id)',
};

const OPERATORS = { eq: 'is', ne: 'is not', lt: '<', gte: '>=' };

/** The options of a query, and the same as a statement that lacks its limit. */
function drawList(random: TestRandom) {
  const directionOf = () => random.pick(['asc', 'desc']);
  const terms = Object.entries(TERMS).filter(() => random.bool(0.4));
  const order = [...terms, ['id', 'ta.id'] as const].map(([name, sql]) => ({ name, sql, direction: directionOf() }));
  const [operator, sign] = random.pick(Object.entries(OPERATORS));
  const field = random.pick(['parent.s', 'parent.u']);
  const value = random.bool(0.3) ? null : random.pick(VALUES.text);
  const hasCondition = random.bool(0.5);
  const literal = value === null ? 'null' : `'${value.replaceAll("'", "''")}'`;
  return {
    where: hasCondition ? { [field]: { [operator]: value } } : {},
    orderBy: order.map(({ name, direction }) => ({ [name]: direction })),
    text: `select ta.id from ta left join tb parent on parent.id = ta.i and parent.part = ta.part
      where ${hasCondition ? `${field} ${sign} ${literal}` : 'true'}
      order by ${order.map(({ sql, direction }) => `${sql} ${direction}`).join(', ')}`,
  };
}

it(`gives the pages of SQLite for random lists with related fields and counts (seed ${randomSeed})`, () => {
  const random = new TestRandom(randomSeed);
  let withRows = 0;
  for (let i = 0; i < STORES; i++) {
    const sqlite = openSqlite();
    onTestFinished(() => sqlite.close());
    const { view } = randomTables(random, sqlite);
    for (let j = 0; j < 20; j++) {
      const { text, ...options } = drawList(random);
      const offset = random.below(6);
      const query = queryOnView(view, TABLES, RELATIONS)('ta', { ...options, offset, limit: 3 }) as Query<
        { id: number }[]
      >;
      const expectRows = (cursor: string | undefined, range: string): void => {
        const expected = sqlite.prepare(`${text} ${range}`).raw().all().flat().map(Number);
        expect(
          query.page(view, cursor).rows.map(({ id }) => id),
          `${text} ${range}`,
        ).toEqual(expected);
      };
      const { rows, next, previous } = query.page(view);
      expectRows(undefined, `limit 3 offset ${offset}`);
      if (next !== undefined) expectRows(next, `limit 3 offset ${offset + 3}`);
      if (previous !== undefined)
        expectRows(previous, `limit ${Math.min(offset, 3)} offset ${Math.max(offset - 3, 0)}`);
      if (rows.length > 0) withRows++;
    }
  }
  expect(withRows).toBeGreaterThan(STORES * 5);
});
