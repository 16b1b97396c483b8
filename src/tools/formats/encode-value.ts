import { definitionOf, getOwn, MemoirError, show } from '../../core/facade.js';
import { isCodecEvent } from '../../store/facade.js';
import type { FormatOptions } from './format-input.js';
import { fieldsToJson, type Fields } from './untagged-json.js';

/** A row as it is published. @throws `OptionInvalid` if the option `encode` lacks its table */
export function encodeRow(table: string, row: Fields | undefined, { encode }: FormatOptions): Fields | null {
  if (row === undefined) return null;
  if (!encode) return fieldsToJson(row);
  const given = find('tables', encode.tables, table);
  const { codec } = definitionOf(table, given, `encode.tables.${table}`);
  return fieldsToJson(given.schema === undefined ? (codec.encode(row as never) as Fields) : row);
}

/** The data of an event as it is published. @throws `OptionInvalid` if the option `encode` lacks its type */
export function encodeData(type: string, data: Fields, { encode }: FormatOptions): Fields {
  if (!encode) return fieldsToJson(data);
  const schema = find('events', encode.events, type);
  return fieldsToJson(isCodecEvent(schema) ? (schema.encode(data as never) as Fields) : data);
}

function find<D>(kind: string, definitions: Readonly<Record<string, D>> | undefined, name: string): D {
  const found = getOwn(definitions ?? {}, name) as D | undefined;
  if (found !== undefined) return found;
  const message = `encode.${kind} lacks ${show(name)}: pass { encode: { ${kind} } } with all that you publish`;
  throw new MemoirError('OptionInvalid', message, { path: `encode.${kind}.${name}` });
}
