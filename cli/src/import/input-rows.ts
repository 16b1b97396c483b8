import type { Row } from '../data/schema.js';

export interface GivenRow {
  /** The line in the file, counted from 1; in a JSON list or an Avro file, the item. */
  readonly line: number;
  readonly row: Row;
  readonly problem?: undefined;
}

/** A row of a file, or why it cannot be one. */
export type InputRow = GivenRow | { readonly line: number; readonly problem: string };

/** Renames or omits the fields of an object, as `--map` specifies. */
export function mapFields(fields: object, map: ReadonlyMap<string, string>): Row {
  const kept = Object.entries(fields).filter(([name]) => map.get(name) !== '');
  return Object.fromEntries(kept.map(([name, value]) => [map.get(name) ?? name, value]));
}
