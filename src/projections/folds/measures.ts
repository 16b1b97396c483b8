import * as t from 'io-ts';

import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { isObject } from '../../codecs/values/codec.js';
import type { RowFields } from '../../codecs/definitions/row-fields.js';
import type { KeyField } from '../../codecs/definitions/table-types.js';
import type { FoldParameters } from '../definition/projection.js';

type Present<T> = Exclude<T, undefined>;

/** The names of the number fields, including those that can be null. */
export type NumberField<R> = { [F in keyof R & string]-?: NonNullable<R[F]> extends number ? F : never }[keyof R &
  string];

/**
 * A value computed from all rows of a group: their number, or an aggregate of one field. As in SQL, an aggregate skips
 * nulls, and is null if there are no other values.
 */
export interface Measure<K extends string, F extends string> {
  readonly measure: K;
  readonly field: F;
}

/** Measures by the name of the field that receives the result. */
export type Measures<R> = Readonly<
  Record<
    string,
    Measure<'count', never> | Measure<'sum' | 'average', NumberField<R>> | Measure<'min' | 'max', KeyField<R>>
  >
>;

/** The fields that the measures `M` add to a result row, when they are computed from rows of type `R`. */
export type Measured<R, M> = {
  readonly [N in keyof M]: M[N] extends Measure<'min' | 'max', infer F>
    ? F extends keyof R
      ? Present<R[F]>
      : never
    : M[N] extends Measure<'sum' | 'average', infer F extends keyof R & string>
      ? number | Extract<R[F], null>
      : number;
};

/**
 * Counts the rows.
 *
 * @example
 * ```ts
 * import { count } from 'memoir/folds';
 *
 * const measures = { orders: count() }; // an option of `groupBy` and `window`
 * ```
 */
export function count(): Measure<'count', never> {
  return { measure: 'count', field: undefined as never };
}

/**
 * The sum of a field. In `groupBy`, the sum is stored exactly and only its result is rounded, so it does not depend on
 * earlier rows that were removed. In `window`, each addition is rounded.
 *
 * @example
 * ```ts
 * import { sum } from 'memoir/folds';
 *
 * const measures = { total: sum('cents') }; // an option of `groupBy` and `window`
 * ```
 */
export function sum<F extends string>(field: F): Measure<'sum', F> {
  return { measure: 'sum', field };
}

/**
 * The arithmetic mean of a field. It is computed from an exact sum in `groupBy`, and from a rounded one in `window`.
 *
 * @example
 * ```ts
 * import { average } from 'memoir/folds';
 *
 * const measures = { mean: average('cents') }; // an option of `groupBy` and `window`
 * ```
 */
export function average<F extends string>(field: F): Measure<'average', F> {
  return { measure: 'average', field };
}

/**
 * The smallest value of a field, in the order of keys.
 *
 * @example
 * ```ts
 * import { min } from 'memoir/folds';
 *
 * const measures = { cheapest: min('cents') }; // an option of `groupBy` and `window`
 * ```
 */
export function min<F extends string>(field: F): Measure<'min', F> {
  return { measure: 'min', field };
}

/**
 * The greatest value of a field, in the order of keys.
 *
 * @example
 * ```ts
 * import { max } from 'memoir/folds';
 *
 * const measures = { dearest: max('cents') }; // an option of `groupBy` and `window`
 * ```
 */
export function max<F extends string>(field: F): Measure<'max', F> {
  return { measure: 'max', field };
}

export type AnyMeasure = Measure<'count' | 'sum' | 'average' | 'min' | 'max', string>;
export type NamedMeasure = readonly [name: string, measure: AnyMeasure];

const KINDS = ['count', 'sum', 'average', 'min', 'max'];

/** Checks measures against the fields of the rows. @throws `DefinitionInvalid` */
export function measuresOf(value: unknown, fields: RowFields): readonly NamedMeasure[] {
  if (!isObject(value)) throw invalid('measures', `must be an object such as { total: count() }, got ${show(value)}`);
  return Object.entries(value as Readonly<Record<string, AnyMeasure>>).map(([name, given]) => {
    const path = `measures.${name}`;
    if (!isObject(given) || !KINDS.includes(given.measure))
      throw invalid(path, `must be count() or sum, average, min, max of a field, got ${show(given)}`);
    const { measure, field } = given;
    // This throws unless every row has the field.
    if (measure !== 'count') fieldCodec(path, field, fields);
    return [name, { measure, field }];
  });
}

/** True if a measure reads a field that can be null. */
export function readsNull({ measure, field }: AnyMeasure, fields: RowFields): boolean {
  return measure !== 'count' && fieldCodec('measures', field, fields).is(null);
}

/** The number of nulls that a sum has skipped; absent for none. */
export const NullCount = t.union([t.number, t.undefined]);

/** The parameters that determine the result of a fold with these measures, independent of the measures' order. */
export function measureParameters(
  measures: readonly NamedMeasure[],
  fields: RowFields,
  options: object,
): FoldParameters {
  const byName = Object.fromEntries(measures.map(([name, { measure, field }]) => [name, `${measure} ${field}`]));
  const skipsNull = measures.some(([, measure]) => readsNull(measure, fields));
  return { options: { ...options, measures: byName }, skipsNull };
}

export function isExtreme({ measure }: AnyMeasure): boolean {
  return measure === 'min' || measure === 'max';
}

/** The codec of a field. @throws `DefinitionInvalid` if some rows lack the field */
export function fieldCodec(path: string, name: unknown, fields: RowFields): t.Mixed {
  const found = typeof name === 'string' ? (fields.byName.get(name) ?? []) : [];
  if (found.length < fields.branches || found.some(({ optional }) => optional))
    throw invalid(path, `needs a field that every row has, got ${show(name)}`);
  const codecs = found.map(({ codec }) => codec as t.Mixed);
  return codecs.length === 1 ? codecs[0]! : t.union(codecs as [t.Mixed, t.Mixed]);
}

export function fieldCodecs(path: string, names: readonly string[], fields: RowFields): t.Props {
  return Object.fromEntries(names.map((name) => [name, fieldCodec(path, name, fields)]));
}

/** The codecs of the results of measures, by name. */
export function measuredCodecs(measures: readonly NamedMeasure[], fields: RowFields): t.Props {
  const codecOf = (name: string, measure: AnyMeasure): t.Mixed => {
    if (isExtreme(measure)) return fieldCodec(`measures.${name}`, measure.field, fields);
    return readsNull(measure, fields) ? t.union([t.number, t.null]) : t.number;
  };
  return Object.fromEntries(measures.map(([name, measure]) => [name, codecOf(name, measure)]));
}
