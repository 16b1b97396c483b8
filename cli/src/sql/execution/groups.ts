// Hash aggregation: reads all rows of a join into groups, and then makes each group current in turn.
//
// Callers must:
// - compile the outputs and sort keys with `substitute`, before the first call of `aggregate`. Compiling tells the
//   groups what they have to compute.
// - evaluate those expressions only while a group is current, and stop using the groups of one call before the next.
//
// They can rely on:
// - Rows with equal keys are one group, and null equals null. Groups come in the order of their first rows.
// - Without keys there is exactly one group, also if there are no rows. Its columns are then null.
// - `advance` stops only at groups for which `having` is true. The current rows are then the first rows of the group.
// - An expression that is neither a key nor an aggregate throws if it has several values in the group. It does so when
//   it is evaluated, so the outputs of a group that `having` rejects cause no such error.
// - The groups count against the budget until the next call of `aggregate`.
import type { Row } from '../../data/schema.js';
import {
  aggregateIn,
  columnsIn,
  isSameExpression,
  isSubquery,
  type Expression,
  type ExpressionOf,
  type Select,
  type Subquery,
  type Value,
} from '../statement.js';
import { aggregateState, singleValueState, type State, type StateMemory } from './aggregates.js';
import { placeOfSelect } from './budget.js';
import { compile, compileFilter, type Substitute } from './evaluate.js';
import type { Advance, Evaluate, Execution } from './execution.js';
import { compileRow, textSizeOf, textSizeOfRow } from './text-size.js';
import { keyOf } from './values.js';

/** Something that is computed from all rows of a group. */
interface Measure {
  /** The value that the current rows add to the state. */
  readonly input: Evaluate;
  readonly createState: () => State;
}

interface Group {
  /** The row of each source that started the group, in the order of `from`. */
  readonly firstRows: readonly (Row | undefined)[];
  /** One state for each measure. */
  readonly states: readonly State[];
}

/** The memory of a state, counted in values. */
const VALUES_PER_STATE = 6;

export class Groups {
  readonly #select: Select;
  readonly #execution: Execution;
  readonly #evaluateKeys: () => readonly Value[];
  readonly #textSizeOfKeys: (keys: readonly Value[]) => number;
  readonly #measures: Measure[] = [];
  readonly #passesHaving: () => boolean;
  #current: Group | undefined;
  #heldValues = 0;

  constructor(select: Select, execution: Execution) {
    this.#select = select;
    this.#execution = execution;
    const keys = select.groupBy!.map((key) => compile(key, execution));
    this.#evaluateKeys = compileRow(select.groupBy!, keys, execution);
    this.#textSizeOfKeys = textSizeOfRow(select.groupBy!);
    this.#passesHaving = compileFilter(select.having === undefined ? [] : [select.having], execution, this.substitute);
  }

  /** Makes an expression read the current group. */
  readonly substitute: Substitute = (node) => {
    if (node.kind === 'aggregate') return this.#compileAggregate(node);
    // A key is the same in all rows of the group, so it is computed from the first ones.
    if (this.#isKey(node)) return compile(node, this.#execution);
    const hasAggregate = aggregateIn(node) !== undefined;
    if (hasAggregate) return isSubquery(node) ? this.#compileAggregateInSelect(node) : undefined;
    return this.#readsOwnTables(node) ? this.#compileSingleValue(node) : undefined;
  };

  /** Reads all rows of a join. The result advances through the groups that meet `having`. */
  aggregate(advanceJoin: Advance): Advance {
    // A subquery runs many times, and the groups of its previous run are gone.
    this.#execution.budget.release(this.#heldValues);
    this.#heldValues = 0;
    const remaining = this.#collect(advanceJoin).values();
    return () => {
      // Leaving the loop does not close the iterator of a Map, so the next call continues after this group.
      for (const group of remaining) {
        this.#makeCurrent(group);
        if (this.#passesHaving()) return true;
      }
      return false;
    };
  }

  #collect(advanceJoin: Advance): ReadonlyMap<unknown, Group> {
    const groups = new Map<unknown, Group>();
    const hasKeys = this.#select.groupBy!.length > 0;
    const measures = this.#measures;
    while (advanceJoin()) {
      const keys = this.#evaluateKeys();
      const key = hasKeys ? keyOf(keys) : null;
      let group = groups.get(key);
      if (group === undefined) {
        group = this.#createGroup(keys);
        groups.set(key, group);
      }
      for (let i = 0; i < measures.length; i++) group.states[i]!.add(measures[i]!.input());
    }
    if (!hasKeys && groups.size === 0) groups.set(null, { ...this.#createGroup([]), firstRows: [] });
    return groups;
  }

  #createGroup(keys: readonly Value[]): Group {
    const firstRows = this.#select.sources.map(({ slot }) => this.#execution.currentRows[slot]);
    this.#hold(keys.length + this.#textSizeOfKeys(keys) + firstRows.length + VALUES_PER_STATE * this.#measures.length);
    return { firstRows, states: this.#measures.map(({ createState }) => createState()) };
  }

  #makeCurrent(group: Group): void {
    this.#current = group;
    const { currentRows } = this.#execution;
    for (const [i, { slot }] of this.#select.sources.entries()) currentRows[slot] = group.firstRows[i];
  }

  #hold(values: number): void {
    this.#heldValues += values;
    this.#execution.budget.hold(values, placeOfSelect(this.#select));
  }

  #memoryFor(input: Expression): StateMemory {
    return { hold: (values) => this.#hold(values), textSize: textSizeOf(input) };
  }

  #isKey(node: Expression): boolean {
    return this.#select.groupBy!.some((key) => isSameExpression(key, node));
  }

  /** False for constants and outer references, which are the same in all rows. */
  #readsOwnTables(node: Expression): boolean {
    return columnsIn(node).some(({ source }) => this.#select.sources.includes(source));
  }

  #compileAggregate(aggregate: ExpressionOf<'aggregate'>): Evaluate {
    const [operand] = aggregate.operands;
    // `count(*)` counts a value that is never null.
    const input = operand === undefined ? () => true : compile(operand, this.#execution);
    const memory = this.#memoryFor(operand ?? aggregate);
    return this.#addMeasure({ input, createState: () => aggregateState(aggregate, memory) });
  }

  #compileSingleValue(node: Expression): Evaluate {
    const input = compile(node, this.#execution);
    const memory = this.#memoryFor(node);
    return this.#addMeasure({ input, createState: () => singleValueState(node, input, memory) });
  }

  /**
   * For `count(*) in (select …)`, which can be evaluated only when the group is complete. The subquery then reads the
   * first rows of the group, so each of its outer references must have a single value. Evaluating them checks that.
   */
  #compileAggregateInSelect(subquery: Subquery): Evaluate {
    const execution = this.#execution;
    const checks = subquery.select.outerColumns.map((column) => compile(column, execution, this.substitute));
    const substituteInOperand: Substitute = (node) => (node === subquery ? undefined : this.substitute(node));
    const evaluate = compile(subquery, execution, substituteInOperand);
    return () => {
      for (const check of checks) check();
      return evaluate();
    };
  }

  /** Returns a function that reads the result of the measure for the current group. */
  #addMeasure(measure: Measure): Evaluate {
    const index = this.#measures.length;
    this.#measures.push(measure);
    return () => this.#current!.states[index]!.result();
  }
}
