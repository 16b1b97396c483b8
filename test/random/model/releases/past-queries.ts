// Queries for `readAt` and `timeline`, with what the model expects of them.
import type { View } from '../../../../src/entries/index.js';
import { matches } from '../harness/match.js';
import type { Tables } from '../harness/store-types.js';
import type { Dice } from './dice.js';
import { KEYS, tablesOf } from './model.js';
import type { Process, World } from './world.js';

export interface PastQuery {
  readonly run: (db: View<Tables>) => unknown;
  readonly expected: (offset: number) => unknown;
}

/** One row by its key, which the index of the log finds under all former names of its table; or a table. */
export function drawQuery({ model }: World, { bound }: Process, dice: Dice): PastQuery {
  const table = dice.pick(tablesOf(bound), ({ definition }) => definition.tag)!;
  const { name } = table.definition;
  const key = dice.oneOf('key', KEYS);
  return dice.chance('is one row', 50)
    ? { run: (db) => db[name]!.get(key), expected: (offset) => model.row(table, key, offset) }
    : { run: (db) => [...db[name]!.scan()], expected: (offset) => model.rows(table, offset) };
}

/** The first result, and each change of it. */
export function pointsOf({ expected }: PastQuery, from: number, to: number) {
  const all = Array.from({ length: to - from + 1 }, (_, i) => ({ offset: from + i, value: expected(from + i) }));
  return all.filter(({ value }, i) => i === 0 || !matches(value, all[i - 1]!.value));
}
