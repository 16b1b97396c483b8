import type { Run } from 'memoir/internal';

import type { Row } from '../../data/schema.js';
import type { Select, Source, Value } from '../statement.js';
import type { Budget } from './budget.js';

/** The state of a statement while it runs. */
export interface Execution {
  readonly view: object;
  readonly run: Run;
  readonly budget: Budget;
  /** The current row of each source, by slot; undefined where a left join has found none. */
  readonly rows: (Row | undefined)[];
  /** The number of rows in the table of a source. */
  readonly sizeOf: (source: Source) => number;
  readonly compileSubquery: (select: Select, execution: Execution) => Results;
}

/** Computes a value from the current rows. */
export type Evaluate = () => Value;

/** Runs a `select` for the current rows of the queries around it. */
export type Results = () => Iterable<readonly Value[]>;
