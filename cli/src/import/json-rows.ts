import { constants } from 'node:buffer';

import { readingOf } from '../csv/columns.js';
import type { DateStyle } from '../csv/dates.js';
import type { NumberStyle } from '../csv/numbers.js';
import { EXIT, Failure } from '../failure.js';
import { LongNumber, parseExactJson } from '../output/exact-numbers.js';
import { JsonValues, refuseDeep, ValueProblem } from '../output/json-values.js';
import type { Row, TableSchema } from '../data/schema.js';
import { syntaxAdvice } from './advice.js';
import type { InputFile } from './input-file.js';
import { mapFields, tooLong, type InputRow } from './input-rows.js';

export interface JsonStyle extends DateStyle, Omit<NumberStyle, 'separator'> {
  /** The field for a name in the file; an empty one leaves the value out. */
  readonly map: ReadonlyMap<string, string>;
  readonly lengthMax: number;
}

/** Reads the rows of a file with one object a line, or with a list of objects. Then `line` counts the objects. */
export async function* jsonRows(file: InputFile, table: TableSchema, style: JsonStyle): AsyncGenerator<InputRow> {
  const values = new JsonValues(table.row, readingOf(style));
  let hasAdvised = false;
  for await (const { line, text, json, problem } of objectsIn(file, style.lengthMax)) {
    if (text === undefined) {
      yield problem === undefined ? rowOf(json, line, values, style.map) : { line, problem };
      continue;
    }
    // Only once: after an object that spans lines, advice about its other lines would mislead.
    const advice: string = hasAdvised ? '' : syntaxAdvice(text, line);
    hasAdvised ||= advice !== '';
    const shown = JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
    yield { line, problem: `is not JSON: ${shown}${advice}` };
  }
}

interface Item {
  readonly line: number;
  /** The text, if it is not JSON. */
  readonly text?: string;
  readonly json?: unknown;
  readonly problem?: string;
}

async function* objectsIn(file: InputFile, lengthMax: number): AsyncGenerator<Item> {
  let rest = '';
  let line = 0;
  let endsWithReturn = false;
  /** Undefined until there is more than white space. */
  let isList: boolean | undefined;
  for await (const piece of file.text()) {
    isList ??= piece.trim() === '' ? undefined : piece.trimStart().startsWith('[');
    // A list can only be parsed as a whole.
    if (isList === true) {
      if (rest.length + piece.length > constants.MAX_STRING_LENGTH)
        throw new Failure(EXIT.usage, `${file.name} is too large for one JSON value: write one object a line (NDJSON)`);
      rest += piece;
      continue;
    }
    const parts = piece.slice(endsWithReturn && piece.startsWith('\n') ? 1 : 0).split(/\r\n|\n|\r/);
    endsWithReturn = piece.endsWith('\r');
    for (const [i, part] of parts.entries()) {
      if (rest.length <= lengthMax) rest += part;
      if (i === parts.length - 1) break;
      yield* parsed(rest, ++line, lengthMax);
      rest = '';
    }
  }
  if (isList === true) yield* listOf(rest, file.name);
  else yield* parsed(rest, ++line, lengthMax);
}

function* parsed(text: string, line: number, lengthMax: number): Generator<Item> {
  if (text.length > lengthMax) return yield { line, problem: tooLong(lengthMax) };
  if (text.trim() === '') return;
  try {
    yield { line, json: parseExactJson(text) };
  } catch {
    yield { line, text };
  }
}

function* listOf(text: string, name: string): Generator<Item> {
  let list: readonly unknown[];
  try {
    list = parseExactJson(text) as readonly unknown[];
  } catch (error) {
    throw new Failure(EXIT.usage, `${name} is not valid JSON: ${(error as Error).message}${syntaxAdvice(text, 1)}`);
  }
  for (const [i, json] of list.entries()) yield { line: i + 1, json };
}

function rowOf(json: unknown, line: number, values: JsonValues, map: JsonStyle['map']): InputRow {
  if (json instanceof LongNumber) return { line, problem: `is ${json.text}, and not an object` };
  try {
    refuseDeep(json);
    if (typeof json !== 'object' || json === null || Array.isArray(json))
      return { line, problem: `is ${JSON.stringify(json)}, and not an object` };
    return { line, row: values.fromJson(mapFields(json, map)) as Row };
  } catch (error) {
    if (!(error instanceof ValueProblem)) throw error;
    return { line, problem: `${error.path} ${error.message}`.trimStart(), needs: error.needs };
  }
}
