type Row = Readonly<Record<string, unknown>>;

/** The stored values of a row that the definition of its table lacks, at any depth. */
export interface UnknownFields {
  /** A copy of the row with these values. */
  addTo(row: Row): Row;
  /** Gives them to the row that replaces theirs. @throws `SchemaIncompatible` if it is not clear where they belong */
  moveTo(after: Row, before: Row): void;
}

const byRow = new WeakMap<object, UnknownFields>();
/** Programs that know all fields should not pay for the lookups. */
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

/** Gives a row the unknown fields of the one that it replaces. @throws `SchemaIncompatible` */
export function keepUnknownFields(before: Row, after: Row): void {
  unknownFieldsOf(before)?.moveTo(after, before);
}
