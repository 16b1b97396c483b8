// A statement whose names and types have been checked. `binding` makes it from the syntax tree; `execution` runs it.
import { equalPlain } from 'memoir/internal';

import type { Shape, TableSchema } from '../data/schema.js';
import type { Place } from './refusal.js';

/** `integer` and `bigint` differ only in JSON. The type of an `any` is known only when a row is read. */
export type Type = 'null' | 'boolean' | 'integer' | 'bigint' | 'number' | 'text' | 'date' | 'bytes' | 'any';

/** Missing values and NaN are null. An object is a Date, bytes, a list or a record. */
export type Value = null | boolean | number | bigint | string | object;

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%';
/** `is` is `=`, except that null is a value like others. */
export type ComparisonOperator = '=' | '<>' | '<' | '<=' | '>' | '>=' | 'is';
export type AggregateName = 'count' | 'sum' | 'avg' | 'min' | 'max';

export type Operation =
  | { readonly kind: 'constant'; readonly value: Value }
  | { readonly kind: 'column'; readonly source: Source; readonly path: readonly string[]; readonly shape: Shape }
  | { readonly kind: 'arithmetic'; readonly operator: ArithmeticOperator }
  | { readonly kind: 'comparison'; readonly operator: ComparisonOperator }
  | { readonly kind: 'and' | 'or' | 'not' | 'coalesce' }
  /** The first operand is looked for among the others. */
  | { readonly kind: 'in' }
  | { readonly kind: 'like'; readonly escape: string | undefined; readonly foldsAllLetters: boolean }
  | { readonly kind: 'exists' | 'inSelect'; readonly select: Select }
  | { readonly kind: 'aggregate'; readonly name: AggregateName; readonly isDistinct: boolean };

export type Expression = Operation & {
  readonly operands: readonly Expression[];
  readonly type: Type;
  readonly place: Place;
  /** The number of its parts, with those of subqueries. */
  readonly size: number;
};

export type ExpressionOf<K extends Operation['kind']> = Expression & { readonly kind: K };
export type Column = ExpressionOf<'column'>;

/** A table in `from`. */
export interface Source {
  /** Its number among all sources of the statement. */
  readonly slot: number;
  readonly table: TableSchema;
  /** Its alias, or else the name of the table. */
  readonly name: string;
  readonly place: Place;
}

export interface Select {
  readonly sources: readonly Source[];
  /** The sources of left joins, each with the conditions of its `on`. */
  readonly leftJoins: ReadonlyMap<Source, readonly Expression[]>;
  /** The conditions of `where` and of inner joins. All must hold. */
  readonly conditions: readonly Expression[];
  /** Undefined if rows are not grouped; empty if all rows are one group. */
  readonly groupBy: readonly Expression[] | undefined;
  readonly having: Expression | undefined;
  readonly outputs: readonly Output[];
  readonly isDistinct: boolean;
  readonly orderBy: readonly Ordering[];
  readonly limit: number;
  readonly offset: number;
  /** The columns of enclosing queries that it reads. */
  readonly outerColumns: readonly Column[];
  /** The number of parts of all its expressions. */
  readonly size: number;
}

export interface Output {
  readonly name: string;
  readonly expression: Expression;
}

export interface Ordering {
  readonly expression: Expression;
  readonly isDescending: boolean;
  readonly hasNullsFirst: boolean;
}

/** The columns that an expression reads, except those of its subqueries' own tables. */
export function columnsIn(expression: Expression): readonly Column[] {
  if (expression.kind === 'column') return [expression];
  const columns = expression.operands.flatMap(columnsIn);
  return 'select' in expression ? [...columns, ...expression.select.outerColumns] : columns;
}

export function sourcesIn(expression: Expression): ReadonlySet<Source> {
  return new Set(columnsIn(expression).map(({ source }) => source));
}

/** The first aggregate in an expression, outside its subqueries. */
export function aggregateIn(expression: Expression): ExpressionOf<'aggregate'> | undefined {
  if (expression.kind === 'aggregate') return expression;
  for (const operand of expression.operands) {
    const found = aggregateIn(operand);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The conditions that an expression joins with `and`. */
export function conjunctsOf(expression: Expression): readonly Expression[] {
  return expression.kind === 'and' ? expression.operands.flatMap(conjunctsOf) : [expression];
}

/** True if two expressions are written alike. */
export function isSame(a: Expression, b: Expression): boolean {
  if (a === b) return true;
  if (a.kind !== b.kind || a.size !== b.size || a.operands.length !== b.operands.length || 'select' in a) return false;
  if (a.kind === 'column') return a.source === (b as Column).source && equalPlain(a.path, (b as Column).path);
  const operationOf = (one: Expression): object => ({ ...one, place: null, operands: null });
  return equalPlain(operationOf(a), operationOf(b)) && a.operands.every((one, i) => isSame(one, b.operands[i]!));
}
