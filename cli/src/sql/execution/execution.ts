// Compiled expressions take no arguments. They read `currentRows`, where a join puts each combination of rows in turn.
// A subquery writes only the slots of its own sources, and finds its outer references in the others.
import { compilePath, type Run } from 'memoir/internal';

import type { Row } from '../../data/schema.js';
import type { Column, Select, Source, Value } from '../statement.js';
import type { Budget } from './budget.js';
import { fromStored } from './values.js';

/** The state of a statement while it runs. */
export interface Execution {
  readonly view: object;
  readonly run: Run;
  readonly budget: Budget;
  /** The current row of each source, by slot; undefined where a left join has found none. */
  readonly currentRows: (Row | undefined)[];
  /** The number of rows in the table of a source. */
  readonly sizeOf: (source: Source) => number;
  /** Compiles a `select`. Expressions and selects contain each other, so an import would be a cycle. */
  readonly compileSubquery: (select: Select, execution: Execution) => RunSelect;
}

/** Computes a value from the current rows. */
export type Evaluate = () => Value;

/** Makes the next combination of rows, or the next group, the current one. False after the last. */
export type Advance = () => boolean;

/** Runs a `select` for the current rows of the enclosing queries. */
export type RunSelect = () => Iterable<readonly Value[]>;

/** Every column of a source without a current row is null. */
export function compileColumn({ source, path }: Column, { currentRows }: Execution): Evaluate {
  const { slot } = source;
  const read = compilePath(path);
  return () => fromStored(read(currentRows[slot]));
}
