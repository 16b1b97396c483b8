// A hash join. Unlike that of `memoir/query`, its keys may be any expressions, and `is` matches null with null.
import type { Row } from '../../data/schema.js';
import type { Source, Value } from '../statement.js';
import type { Comparison } from './conditions.js';
import { compile } from './evaluate.js';
import type { Execution } from './execution.js';
import { keyOf } from './values.js';

/** The key of rows that can match no others. */
const NO_MATCH = Symbol('no match');

/**
 * Returns a function that finds the rows of a source for the current rows of the earlier tables. Its first call builds
 * the hash table, and overwrites the current row of the source.
 *
 * @param equalities comparisons by `=` or `is`, whose left operands read only the source
 */
export function compileHashJoin(
  source: Source,
  readRows: () => Iterable<Row>,
  equalities: readonly Comparison[],
  execution: Execution,
): () => readonly Row[] {
  const probeKey = compileKey(equalities, 'right', execution);

  function build(): ReadonlyMap<unknown, readonly Row[]> {
    const buildKey = compileKey(equalities, 'left', execution);
    const rowsByKey = new Map<unknown, Row[]>();
    for (const row of readRows()) {
      execution.currentRows[source.slot] = row;
      const key = buildKey();
      if (key === NO_MATCH) continue;
      const bucket = rowsByKey.get(key);
      if (bucket === undefined) rowsByKey.set(key, [row]);
      else bucket.push(row);
    }
    return rowsByKey;
  }

  let hashTable: ReadonlyMap<unknown, readonly Row[]> | undefined;
  return () => {
    hashTable ??= build();
    return hashTable.get(probeKey()) ?? [];
  };
}

/** Compiles one side of the equalities to a key for the current rows. */
function compileKey(equalities: readonly Comparison[], side: 'left' | 'right', execution: Execution): () => unknown {
  const operands = equalities.map((equality) => compile(equality[side], execution));
  const equalsNothing = (value: Value, i: number): boolean => value === null && equalities[i]!.operator === '=';
  return () => {
    const values = operands.map((evaluate) => evaluate());
    return values.some(equalsNothing) ? NO_MATCH : keyOf(values);
  };
}
