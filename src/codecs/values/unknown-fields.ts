import { equalPlain } from './equality.js';

type Row = Readonly<Record<string, unknown>>;

/** The stored values of a row that the definition of its table lacks, at any depth. */
export interface UnknownFields {
  /** One for each value, and for each field that was left out on purpose. */
  readonly values: readonly unknown[];
  /** A copy of the row with these values. */
  addTo(row: Row): Row;
  /** Carries these values over from `before` to `after`. @throws `SchemaIncompatible` if their place is ambiguous */
  moveTo(after: Row, before: Row): void;
}

const byRow = new WeakMap<object, UnknownFields>();
/** False until a row has unknown fields, so that programs without any skip the lookups. */
let isUsed = false;

export function unknownFieldsOf(row: Row): UnknownFields | undefined {
  return isUsed ? byRow.get(row) : undefined;
}

export function setUnknownFields(row: Row, fields: UnknownFields): void {
  byRow.set(row, fields);
  isUsed = true;
}

/** The row with the fields that its definition lacks. */
export function withUnknownFields(row: Row): Row {
  return unknownFieldsOf(row)?.addTo(row) ?? row;
}

/** Compares two versions of a row, with the fields that their definition lacks. */
export function equalRows(a: Row | undefined, b: Row | undefined): boolean {
  if (!isUsed || a === undefined || b === undefined) return equalPlain(a, b);
  const countOf = (row: Row): number => byRow.get(row)?.values.length ?? 0;
  return countOf(a) === countOf(b) && equalPlain(withUnknownFields(a), withUnknownFields(b));
}

/** Gives a row the unknown fields of the one that it replaces. @throws `SchemaIncompatible` */
export function keepUnknownFields(before: Row, after: Row): void {
  unknownFieldsOf(before)?.moveTo(after, before);
}
