import * as t from 'io-ts';
import { createStore, date, describeSchema, table } from 'memoir';

import { parseSchema } from '../../../../cli/src/data/schema.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import type { Sqlite } from './sqlite.js';

/** The values of each type. Sums and products of the reals are exact, so that their order does not matter. */
export const VALUES = {
  integer: [0, 1, 2, 3, 5, -1, -7, 12],
  real: [0, 1, 2, 0.5, -1.5, 2.25, 12],
  bigint: [0n, 1n, 2n, -7n, 2n ** 53n, 2n ** 53n + 1n],
  text: ['', 'a', 'A', 'ab', 'aB', 'b', "it's", 'a%', 'a_b', 'é', 'É', '😀', '\uff21', '1'],
  boolean: [true, false],
  time: [new Date(0), new Date('2026-03-01T10:30Z'), new Date('2026-03-02')],
} as const;

export type Type = keyof typeof VALUES;

/** The columns of every table. All but `id` and `part` may be null or missing. */
export const COLUMNS = {
  id: 'integer',
  part: 'integer',
  i: 'integer',
  j: 'integer',
  r: 'real',
  big: 'bigint',
  s: 'text',
  u: 'text',
  flag: 'boolean',
  due: 'time',
} as const satisfies Record<string, Type>;

export const TABLES = ['ta', 'tb', 'tc'] as const;

const AFFINITIES = {
  integer: 'integer',
  real: 'real',
  bigint: 'integer',
  text: 'text',
  boolean: 'integer',
  time: 'text',
};

const nullable = <C extends t.Mixed>(codec: C) => t.union([codec, t.null]);
const optional = <C extends t.Mixed>(codec: C) => t.union([codec, t.null, t.undefined]);
const Row = t.strict({
  id: t.Int,
  part: t.Int,
  i: nullable(t.Int),
  j: optional(t.Int),
  r: nullable(t.number),
  big: nullable(t.bigint),
  s: nullable(t.string),
  u: optional(t.string),
  flag: nullable(t.boolean),
  due: nullable(date),
});

/**
 * Fills SQLite and a store with the same rows. The store has random indexes, and goes on changing, so that one of the
 * views that are returned is a past state.
 */
export function randomTables(random: TestRandom, sqlite: Sqlite) {
  const tables = Object.fromEntries(TABLES.map((name) => [name, randomTable(random)]));
  const store = createStore({ tables });
  const rows = TABLES.map((name) => ({
    name,
    rows: Array.from({ length: random.pick([0, 1, 6, 12, 12, 25]) }, (_, id) => randomRow(random, id)),
  }));
  for (const { name, rows: all } of rows) {
    const columns = Object.entries(COLUMNS).map(([column, type]) => `${column} ${AFFINITIES[type]}`);
    sqlite.exec(`create table ${name} (${columns.join(', ')})`);
    const insert = sqlite.prepare(`insert into ${name} values (${columns.map(() => '?').join(', ')})`);
    for (const row of all) insert.run(...Object.values(row).map(forSqlite));
    store.transact((tx) => all.forEach((row) => tx[name]!.insert(row as never)));
  }
  const view = store.now();
  if (random.bool(0.5))
    store.transact((tx) => {
      for (const name of TABLES) for (let id = 0; id < 30; id += 2) tx[name]!.put(randomRow(random, id) as never);
    });
  return { store, view, schema: parseSchema(describeSchema({ tables })).tables };
}

function randomTable(random: TestRandom) {
  const names = Object.keys(COLUMNS);
  const indexes = Array.from({ length: random.pick([0, 3, 12]) }, (_, i) => {
    const fields = new Set(Array.from({ length: random.pick([1, 1, 2]) }, () => random.pick(names)));
    const isSparse = fields.has('j') || fields.has('u');
    return [`index${i}`, isSparse ? { on: [...fields], sparse: true } : [...fields]];
  });
  const primaryKey = random.pick(['id', 'id', ['part', 'id']]);
  return table(Row, { primaryKey, indexes: Object.fromEntries(indexes) } as never);
}

function randomRow(random: TestRandom, id: number): Record<string, unknown> {
  const entries = Object.entries(COLUMNS).map(([name, type]) => {
    if (name === 'id' || name === 'part') return [name, name === 'id' ? id : id % 3];
    if (random.bool(0.8)) return [name, random.pick<unknown>(VALUES[type])];
    return [name, (name === 'j' || name === 'u') && random.bool(0.5) ? undefined : null];
  });
  return Object.fromEntries(entries);
}

/** SQLite has no booleans, times or missing values. */
export function forSqlite(value: unknown): unknown {
  if (value instanceof Date) return value.toISOString();
  return typeof value === 'boolean' ? Number(value) : (value ?? null);
}
