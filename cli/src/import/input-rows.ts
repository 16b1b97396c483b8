import { constants } from 'node:buffer';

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

/** The longest line that is read. The text of a row can be much larger than the row, with its names and escapes. */
export function lineLengthMax(rowBytesMax = 0): number {
  return Math.min(32 * Math.max(rowBytesMax, 2 ** 20), constants.MAX_STRING_LENGTH / 2);
}

export function tooLong(lengthMax: number): string {
  return `has more than ${lengthMax} characters, far more than rowBytesMax allows`;
}

/** Renames or omits the fields of an object, as `--map` specifies. */
export function mapFields(fields: object, map: ReadonlyMap<string, string>): Row {
  const kept = Object.entries(fields).filter(([name]) => map.get(name) !== '');
  return Object.fromEntries(kept.map(([name, value]) => [map.get(name) ?? name, value]));
}
