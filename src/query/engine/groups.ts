import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { addTo, sumOrAverage, type Sum } from '../../projections/views/exact-sum.js';
import type { Column, Grouping, MeasureKind } from '../checked-query.js';
import { compileRead, type FindRows } from './read.js';
import { compileLink, type Run } from './run.js';
import { compareValues, compilePath, idOf } from './values.js';

/** Computes a measure of the values that are added. It skips nulls and missing values. */
export interface Accumulator {
  /** With the sign −1, removes a value that was added; `min` and `max` cannot do that. */
  add(value: unknown, sign: 1 | -1): void;
  result(): unknown;
}

/**
 * Creates the accumulator of a measure. Sums are exact, and only their result is rounded. Their values must be all
 * numbers or all bigints.
 *
 * @example
 * ```ts
 * import { accumulator } from 'memoir/internal';
 *
 * const sum = accumulator('sum');
 * for (const value of [1e20, 1, -1e20]) sum.add(value, 1);
 * console.log(sum.result()); // 1
 * ```
 */
export function accumulator(kind: MeasureKind): Accumulator {
  return new Measured(kind);
}

class Measured implements Accumulator {
  readonly #kind: MeasureKind;
  #count = 0;
  #sum: Sum = 0;
  /** Replaces `#sum` if the values are bigints. */
  #bigSum: bigint | undefined;
  #extreme: unknown = null;
  #distinct: Map<unknown, number> | undefined;

  constructor(kind: MeasureKind) {
    this.#kind = kind;
  }

  add(value: unknown, sign: 1 | -1): void {
    if (value === null || value === undefined) return;
    const kind = this.#kind;
    this.#count += sign;
    if (kind === 'sum' || kind === 'average') {
      if (typeof value === 'bigint') this.#bigSum = (this.#bigSum ?? 0n) + BigInt(sign) * value;
      else this.#sum = addTo(this.#sum, value as number, sign);
    } else if (kind === 'countDistinct') {
      const counts = (this.#distinct ??= new Map<unknown, number>());
      const id = idOf(value);
      const count = (counts.get(id) ?? 0) + sign;
      if (count === 0) counts.delete(id);
      else counts.set(id, count);
    } else if (kind !== 'count') {
      if (this.#count === 1 || compareValues(value, this.#extreme) < 0 === (kind === 'min')) this.#extreme = value;
    }
  }

  result(): unknown {
    const kind = this.#kind;
    if (kind === 'count') return this.#count;
    if (kind === 'countDistinct') return this.#distinct?.size ?? 0;
    if (kind === 'min' || kind === 'max') return this.#extreme;
    if (this.#bigSum === undefined || this.#count === 0) return sumOrAverage(kind, this.#sum, this.#count);
    return kind === 'sum' ? this.#bigSum : Number(this.#bigSum) / this.#count;
  }
}

type ColumnReader = (row: unknown, run: Run) => unknown;

/**
 * Compiles a column. Without one, every row has the value `true`, for `count`. −0 becomes 0, so that a result does not
 * depend on which of two equal values is read first.
 */
export function compileColumn(column: Column | undefined): ColumnReader {
  if (column === undefined) return () => true;
  const [link, ...via] = column.via;
  if (link !== undefined) {
    const find = compileRead({ ...link, limit: 1 });
    const rest = compileColumn({ via, path: column.path });
    return compileLink(link, (run, key) => rest(find(run, key)[0], run));
  }
  const read = compilePath(column.path);
  return (row) => {
    const value = read(row) ?? null;
    return value === 0 ? 0 : value;
  };
}

export function groupRow({ keys, measures }: Grouping, { key, accumulators }: Group): Row {
  const values = [...key, ...accumulators.map((one) => one.result())];
  return Object.fromEntries([...keys, ...measures].map(({ name }, i) => [name, values[i]]));
}

export interface Group {
  readonly key: readonly unknown[];
  readonly accumulators: readonly Accumulator[];
}

/** Assigns rows to groups, and computes the measures of those. */
export class Aggregation {
  readonly #keyReaders: readonly ColumnReader[];
  readonly #valueReaders: readonly ColumnReader[];
  readonly #newAccumulators: () => Accumulator[];

  constructor({ keys, measures }: Pick<Grouping, 'keys' | 'measures'>, accumulatorFor = accumulator) {
    this.#keyReaders = keys.map(({ column }) => compileColumn(column));
    this.#valueReaders = measures.map(({ column }) => compileColumn(column));
    this.#newAccumulators = () => measures.map(({ kind }) => accumulatorFor(kind));
  }

  /** The key of the group that a row belongs to. */
  keyOf(row: Row, run: Run): readonly unknown[] {
    return this.#keyReaders.map((read) => read(row, run));
  }

  /** The value that a row contributes to the measure at a position. */
  inputOf(measure: number, row: Row, run: Run): unknown {
    return this.#valueReaders[measure]!(row, run);
  }

  emptyGroup(key: readonly unknown[]): Group {
    return { key, accumulators: this.#newAccumulators() };
  }

  /** Adds a row to the measures of a group; with the sign −1, removes it. */
  add({ accumulators }: Group, row: Row, run: Run, sign: 1 | -1): void {
    const readers = this.#valueReaders;
    for (let i = 0; i < readers.length; i++) accumulators[i]!.add(readers[i]!(row, run), sign);
  }

  /** Groups the rows that `find` returns for a join key. The groups are in any order, and `having` is not applied. */
  read(find: FindRows, run: Run, joinKey?: Key): Group[] {
    const keys = this.#keyReaders;
    const groups: Group[] = [];
    const add = (row?: Row): Group => groups[groups.push(this.emptyGroup(this.keyOf(row!, run))) - 1]!;
    // A map for each key, whose values are the maps of the next key, or groups.
    const root = keys.length === 0 ? add() : new Map<unknown, unknown>();
    find(run, joinKey, undefined, Infinity, (row) => {
      let node: unknown = root;
      for (let i = 0; i < keys.length; i++) {
        const map = node as Map<unknown, unknown>;
        const id = idOf(keys[i]!(row, run));
        node = map.get(id);
        if (node === undefined) map.set(id, (node = i === keys.length - 1 ? add(row) : new Map()));
      }
      this.add(node as Group, row, run, 1);
    });
    return groups;
  }
}
