// Escapes what Debezium's JDBC sink cannot write to PostgreSQL, even with `quote.identifiers`.
//
// - A result depends only on its own name or value, and on the number of fields in the key. It becomes part of a key's
//   bytes, so no version of memoir may change it.
// - Escaping is reversible. What is too long ends with a digest and a lone escape character, as no escaped text does.

import { sha256, tableNamespace } from '../../core/facade.js';
import {
  KEY_TYPES,
  VALUE_TYPES,
  writeJson,
  writeTaggedJson,
  type ConnectDialect,
  type ConnectTypes,
} from './connect-types.js';

/** PostgreSQL cuts longer names short (manual, "Identifiers and Key Words"), and the sink then misses the column. */
const NAME_BYTES_MAX = 63;
/** An entry of a B-tree has at most 2,704 bytes (`BTMaxItemSize`). The rest is for the headers of up to 32 columns. */
const KEY_BYTES_MAX = 2400;
const NAME_DIGEST_BYTES = 8;
/** Longer than for names, because users choose keys, and a collision would lose a row. */
const KEY_DIGEST_BYTES = 32;

/**
 * The sink quotes a name with Hibernate's `Identifier`, which trims it, removes backticks or brackets around it, and
 * does not double its quotes. SQL cannot contain NUL or a lone surrogate.
 */
const ESCAPED_IN_NAME = /[%"\p{Cc}\p{Cs}]|^[\s`[]|\s$/gu;
/** The empty name and PostgreSQL's "System Columns" gain a `_`. So do the names that they would then equal. */
const RESERVED_NAME = /^(?:tableoid|xmin|cmin|xmax|cmax|ctid)?_*$/;

const encoder = new TextEncoder();

function columnName(field: string): string {
  if (RESERVED_NAME.test(field)) return `${field}_`;
  const name = field.replace(ESCAPED_IN_NAME, (character) => {
    const hex = character.charCodeAt(0).toString(16).toUpperCase();
    return hex.length <= 2 ? `%${hex.padStart(2, '0')}` : `%u${hex}`;
  });
  return shorten(name, NAME_BYTES_MAX, NAME_DIGEST_BYTES, '%');
}

/** PostgreSQL's text cannot contain NUL. Backslashes are common in text, so the escape character is a rare one. */
function escapeText(text: string): string {
  return text.replace(/[␀␛]/g, '␛$&').replaceAll('\0', '␀');
}

/** Escapes the strings and names in JSON. A `json` column accepts `\u0000`, but its operators then fail on that row. */
function escapeJson(json: string): string {
  return escapeText(json).replace(/\\(?:u0000|\\)/g, (sequence) => (sequence === '\\\\' ? sequence : '␀'));
}

/**
 * A key that is too long is shortened instead of refused, because users choose keys, and one row could otherwise stop
 * the publisher.
 */
function shorten(text: string, bytesMax: number, digestBytes: number, escapeCharacter: string): string {
  const bytes = encoder.encode(text);
  if (bytes.length <= bytesMax) return text;
  const ending = `~${sha256(bytes).subarray(0, digestBytes).toHex()}${escapeCharacter}`;
  // `encodeInto` writes only whole characters.
  const { read } = encoder.encodeInto(text, new Uint8Array(bytesMax - encoder.encode(ending).length));
  return text.slice(0, read) + ending;
}

const valueTypes: ConnectTypes = {
  ...VALUE_TYPES,
  string: { ...VALUE_TYPES.string, write: (value) => JSON.stringify(escapeText(value as string)) },
  json: { ...VALUE_TYPES.json, write: (value) => JSON.stringify(escapeJson(writeJson(value))) },
};

/** The fields get equal shares of the key's size. */
function keyTypes(fieldCount: number): ConnectTypes {
  // PostgreSQL refuses more than 32 columns in a key, but each share must still hold its digest.
  const bytesMax = Math.floor(KEY_BYTES_MAX / Math.min(fieldCount, 32));
  const writeText = (text: string) => JSON.stringify(shorten(escapeText(text), bytesMax, KEY_DIGEST_BYTES, '␛'));
  return {
    ...KEY_TYPES,
    string: { ...KEY_TYPES.string, write: (value) => writeText(value as string) },
    json: { ...KEY_TYPES.json, write: (value) => writeText(writeTaggedJson(value)) },
  };
}

export const POSTGRES: ConnectDialect = {
  // The sink's `KafkaDebeziumSinkRecord` reserves the names of schemas with `SchemaChangeValue` or `CloudEvents`.
  namespace: (table) => tableNamespace(table).toLowerCase(),
  columnName,
  valueTypes,
  keyTypes,
  allowsNullInKey: false,
};
