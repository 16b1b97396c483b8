// A statement whose names and types have been checked. `binding` makes it from the syntax tree; `execution` runs it.
import { equalPlain } from 'memoir/internal';

import type { Shape, TableSchema } from '../data/schema.js';
import type { Place } from './refusal.js';

/** `integer` and `bigint` differ only in JSON. The type of an `any` is known only when a row is read. */
export type Type = 'null' | 'boolean' | 'integer' | 'bigint' | 'number' | 'text' | 'date' | 'bytes' | 'any';

/** Missing values and NaN are null. An object is a Date, bytes, a list or a record. */
export type Value = null | boolean | number | bigint | string | object;

export type ArithmeticOperator = '+' | '-' | '*' | '/' | '%';
/** `is` means `is not distinct from`: like `=`, except that null equals null, and the result is never null. */
export type ComparisonOperator = '=' | '<>' | '<' | '<=' | '>' | '>=' | 'is';
export type AggregateName = 'count' | 'sum' | 'avg' | 'min' | 'max';
export type FunctionName = '||' | 'abs' | 'round' | 'lower' | 'upper' | 'length' | 'substr' | 'date';
export type CastType = 'integer' | 'number' | 'text';

export type Operation =
  | { readonly kind: 'constant'; readonly value: Value }
  | {
      readonly kind: 'column';
      readonly source: Source;
      readonly path: readonly string[];
      readonly shape: Shape;
      /** The types of its values; empty if they are not known. */
      readonly valueTypes: readonly ValueType[];
    }
  | { readonly kind: 'arithmetic'; readonly operator: ArithmeticOperator }
  | { readonly kind: 'comparison'; readonly operator: ComparisonOperator }
  | { readonly kind: 'and' | 'or' | 'not' | 'coalesce' | 'nullif' }
  /** The operands are the conditions, then their results, and last the result of `else`. */
  | { readonly kind: 'case'; readonly conditionCount: number }
  /** Converts its operand to the type of the expression, which is a `CastType`. */
  | { readonly kind: 'cast' }
  | { readonly kind: 'function'; readonly name: FunctionName }
  /** The first operand is the value, and the others are the list. */
  | { readonly kind: 'in' }
  /** The operands are the text and the pattern. `foldsAllLetters` is true for `ilike`. */
  | { readonly kind: 'like'; readonly escape: string | undefined; readonly foldsAllLetters: boolean }
  /** Only `inSelect` has an operand: the value before `in`. */
  | { readonly kind: 'exists' | 'inSelect' | 'scalarSelect'; readonly select: Select }
  /** `count(*)` has no operand. */
  | { readonly kind: 'aggregate'; readonly name: AggregateName; readonly isDistinct: boolean };

export type Expression = Operation & {
  readonly operands: readonly Expression[];
  readonly type: Type;
  readonly place: Place;
  /** The number of its nodes, including those of subqueries. */
  readonly size: number;
};

export type ExpressionOf<K extends Operation['kind']> = Expression & { readonly kind: K };
export type Column = ExpressionOf<'column'>;
export type Subquery = Extract<Expression, { readonly select: Select }>;

/** The type of a value that is not null. `object` is a list or a record. */
export type ValueType = Exclude<Type, 'null' | 'any'> | 'object';

export interface Table extends TableSchema {
  /** The types of the values that the rows have at a path. Absent while the rows are not known. */
  readonly typesAt?: (path: readonly string[], place: Place) => readonly ValueType[];
}

/** A table reference in `from`. A table that is named twice is two sources. */
export interface Source {
  /** The source's number among all sources of the statement. */
  readonly slot: number;
  readonly table: Table;
  /** The source's alias, or else the name of the table. */
  readonly name: string;
  readonly place: Place;
}

export interface Select {
  readonly sources: readonly Source[];
  /** The right side of each left join, with the conditions of its `on` or `using`. */
  readonly leftJoins: ReadonlyMap<Source, readonly Expression[]>;
  /** The conditions of `where` and of inner joins. All must hold. */
  readonly conditions: readonly Expression[];
  /** Undefined if rows are not grouped; empty if all rows are one group. */
  readonly groupBy: readonly Expression[] | undefined;
  readonly having: Expression | undefined;
  readonly outputs: readonly Output[];
  readonly isDistinct: boolean;
  readonly orderBy: readonly SortKey[];
  /** Infinity if there is none. */
  readonly limit: number;
  readonly offset: number;
  /** Its outer references: the columns of enclosing queries that it reads. */
  readonly outerColumns: readonly Column[];
  /** The number of nodes of all its expressions. */
  readonly size: number;
}

/** The clauses of a `select` that have expressions. */
export type Clauses = Pick<Select, 'leftJoins' | 'conditions' | 'groupBy' | 'having' | 'outputs' | 'orderBy'>;

/** An output column: an entry of the select list. */
export interface Output {
  readonly name: string;
  readonly expression: Expression;
}

export interface SortKey {
  readonly expression: Expression;
  readonly isDescending: boolean;
  readonly hasNullsFirst: boolean;
}

export function isSubquery(expression: Expression): expression is Subquery {
  return 'select' in expression;
}

/** The expressions of all clauses, without their operands. */
export function expressionsIn({ leftJoins, conditions, groupBy, having, outputs, orderBy }: Clauses): Expression[] {
  return [
    ...[...leftJoins.values()].flat(),
    ...conditions,
    ...(groupBy ?? []),
    ...(having === undefined ? [] : [having]),
    ...outputs.map(({ expression }) => expression),
    ...orderBy.map(({ expression }) => expression),
  ];
}

/** The columns that an expression reads, except those of its subqueries' own tables. */
export function columnsIn(expression: Expression): readonly Column[] {
  if (expression.kind === 'column') return [expression];
  const columns = expression.operands.flatMap(columnsIn);
  return isSubquery(expression) ? [...columns, ...expression.select.outerColumns] : columns;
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

/** True if two expressions apply the same operations to the same columns. A subquery equals only itself. */
export function isSameExpression(a: Expression, b: Expression): boolean {
  if (a === b) return true;
  if (a.kind !== b.kind || a.size !== b.size || a.operands.length !== b.operands.length) return false;
  if (isSubquery(a)) return false;
  if (a.kind === 'column' && b.kind === 'column') return a.source === b.source && equalPlain(a.path, b.path);
  if (!equalPlain(operationOf(a), operationOf(b))) return false;
  return a.operands.every((operand, i) => isSameExpression(operand, b.operands[i]!));
}

/** What a node does, apart from where it is written and what it is applied to. */
function operationOf({ place: _place, operands: _operands, ...operation }: Expression): object {
  return operation;
}
