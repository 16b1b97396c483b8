import type { Row } from '../data/schema.js';

export interface GivenRow {
  /** The line in the file, counted from 1; in a JSON list or an Avro file, the item. */
  readonly line: number;
  readonly row: Row;
  readonly problem?: undefined;
}

interface UnreadableRow {
  readonly line: number;
  readonly problem: string;
  /** The options without which the row cannot be read. */
  readonly needs?: readonly string[];
}

/** A row of a file, or why it cannot be one. */
export type InputRow = GivenRow | UnreadableRow;

/** Renames or omits the fields of an object, as `--map` specifies. */
export function mapFields(fields: object, map: ReadonlyMap<string, string>): Row {
  const kept = Object.entries(fields).filter(([name]) => map.get(name) !== '');
  return Object.fromEntries(kept.map(([name, value]) => [map.get(name) ?? name, value]));
}
