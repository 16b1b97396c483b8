import type { Row } from '../../data/schema.js';
import { refusal } from '../refusal.js';
import {
  aggregateIn,
  isSame,
  sourcesIn,
  type Expression,
  type ExpressionOf,
  type Select,
  type Value,
} from '../statement.js';
import { aggregatorOf, type Aggregator } from './aggregates.js';
import { compile, compileTest, type Substitute } from './evaluate.js';
import type { Evaluate, Execution } from './execution.js';
import type { Next } from './join.js';
import { compare, keyOf, ValueSet } from './values.js';

/** Something that is computed from all rows of a group. */
interface Measure {
  readonly evaluate: Evaluate;
  readonly start: () => { add(value: Value): void; result(): Value };
}

interface Group {
  /** Its first rows. */
  readonly rows: readonly (Row | undefined)[];
  readonly measures: readonly ReturnType<Measure['start']>[];
}

/** The memory of a measure, counted in values. */
const MEASURE_VALUES = 6;

/** Turns the rows of a join into groups. */
export class Groups {
  readonly #select: Select;
  readonly #execution: Execution;
  readonly #keys: readonly Evaluate[];
  readonly #measures: Measure[] = [];
  readonly #having: () => boolean;
  #current: Group | undefined;
  #held = 0;

  constructor(select: Select, execution: Execution) {
    this.#select = select;
    this.#execution = execution;
    this.#keys = select.groupBy!.map((key) => compile(key, execution));
    this.#having = compileTest(select.having === undefined ? [] : [select.having], execution, this.substitute);
  }

  /** Makes an expression read the current group. All must be compiled before `of` is called. */
  readonly substitute: Substitute = (part) => {
    if (part.kind === 'aggregate') return this.#read(this.#aggregate(part));
    // A key is computed from the first rows of the group.
    if (this.#select.groupBy!.some((key) => isSame(key, part))) return compile(part, this.#execution);
    if (aggregateIn(part) === undefined) return this.#isGrouped(part) ? this.#read(this.#single(part)) : undefined;
    if (!('select' in part)) return undefined;
    // The subquery reads the first rows of the group, which must stand for all.
    const checks = part.select.outerColumns.map((column) => compile(column, this.#execution, this.substitute));
    const evaluate = compile(part, this.#execution, (inner) => (inner === part ? undefined : this.substitute(inner)));
    return () => {
      for (const check of checks) check();
      return evaluate();
    };
  };

  /** Reads all rows, and returns a way through the groups that meet `having`. */
  of(nextRow: Next): Next {
    const groups = new Map<unknown, Group>();
    const keys = this.#keys;
    const measures = this.#measures;
    // The groups of an earlier run of this subquery are gone.
    this.#hold(-this.#held);
    while (nextRow()) {
      const key = keys.length === 0 ? null : keyOf(keys.map((evaluate) => evaluate()));
      let group = groups.get(key);
      if (group === undefined) groups.set(key, (group = this.#start()));
      for (let i = 0; i < measures.length; i++) group.measures[i]!.add(measures[i]!.evaluate());
    }
    const { rows } = this.#execution;
    const { sources } = this.#select;
    if (keys.length === 0 && groups.size === 0) groups.set(null, { ...this.#start(), rows: [] });
    const remaining = groups.values();
    return () => {
      for (const group of remaining) {
        this.#current = group;
        for (const [i, { slot }] of sources.entries()) rows[slot] = group.rows[i];
        if (this.#having()) return true;
      }
      return false;
    };
  }

  #start(): Group {
    const rows = this.#select.sources.map(({ slot }) => this.#execution.rows[slot]);
    this.#hold(this.#keys.length + rows.length + MEASURE_VALUES * this.#measures.length);
    return { rows, measures: this.#measures.map(({ start }) => start()) };
  }

  #hold(values: number): void {
    this.#held += values;
    this.#execution.budget.hold(values, this.#select.outputs[0]!.expression.place);
  }

  #isGrouped(part: Expression): boolean {
    return [...sourcesIn(part)].some((source) => this.#select.sources.includes(source));
  }

  #read(measure: Measure): Evaluate {
    const position = this.#measures.push(measure) - 1;
    return () => this.#current!.measures[position]!.result();
  }

  #aggregate(aggregate: ExpressionOf<'aggregate'>): Measure {
    const [operand] = aggregate.operands;
    const start = (): Aggregator => {
      const aggregator = aggregatorOf(aggregate);
      const seen = aggregate.isDistinct ? new ValueSet() : undefined;
      const add = (value: Value): void => {
        if (value === null || seen?.add(value) === false) return;
        if (seen !== undefined) this.#hold(1);
        aggregator.add(value);
      };
      return { add, result: () => aggregator.result() };
    };
    return { evaluate: operand === undefined ? () => true : compile(operand, this.#execution), start };
  }

  /**
   * An expression without an aggregate that is not a key, such as the name that goes with an id. It must have
   * one value in a group: SQLite would pick any, and the answer would look right.
   */
  #single(part: Expression): Measure {
    const evaluate = compile(part, this.#execution);
    const start: Measure['start'] = () => {
      let first: Value | undefined;
      let differs = false;
      return {
        add(value) {
          if (first === undefined) first = value;
          else differs ||= compare(first, value) !== 0;
        },
        result() {
          if (!differs) return first === undefined ? evaluate() : first;
          const name = part.kind === 'column' ? part.path.join('.') : 'this expression';
          throw refusal(part.place, `${name} has several values in a group: add it to GROUP BY, or use min() or max()`);
        },
      };
    };
    return { evaluate, start };
  }
}
