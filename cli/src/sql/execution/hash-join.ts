// A hash join. Unlike that of `memoir/query`, its keys may be any expressions, and `is` matches null with null.
import type { Row } from '../../data/schema.js';
import type { Expression, Source, Value } from '../statement.js';
import type { Comparison } from './conditions.js';
import { compile } from './evaluate.js';
import type { Execution } from './execution.js';
import { compileRow, textSizeOfRow } from './text-size.js';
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
  const buildSide = equalities.map(({ left }) => left);
  const probeSide = equalities.map(({ right }) => right);
  const probeValues = compileSide(probeSide, execution);
  const equalsNothing = (value: Value, i: number): boolean => value === null && equalities[i]!.operator === '=';
  const joinKeyOf = (values: readonly Value[]): unknown => (values.some(equalsNothing) ? NO_MATCH : keyOf(values));

  function build(): ReadonlyMap<unknown, readonly Row[]> {
    const buildValues = compileSide(buildSide, execution);
    const textSize = textSizeOfRow(buildSide);
    const rowsByKey = new Map<unknown, Row[]>();
    for (const row of readRows()) {
      execution.currentRows[source.slot] = row;
      const values = buildValues();
      const key = joinKeyOf(values);
      if (key === NO_MATCH) continue;
      const bucket = rowsByKey.get(key);
      if (bucket === undefined) {
        execution.budget.hold(textSize(values), source.place);
        rowsByKey.set(key, [row]);
      } else bucket.push(row);
    }
    return rowsByKey;
  }

  let hashTable: ReadonlyMap<unknown, readonly Row[]> | undefined;
  return () => {
    hashTable ??= build();
    return hashTable.get(joinKeyOf(probeValues())) ?? [];
  };
}

function compileSide(side: readonly Expression[], execution: Execution): () => readonly Value[] {
  const operands = side.map((operand) => compile(operand, execution));
  return compileRow(side, operands, execution);
}
