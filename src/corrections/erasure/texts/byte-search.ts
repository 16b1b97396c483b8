import type { CurrentSchema } from '../../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../../codecs/evolution/schema-mapping.js';
import type { FieldNode } from '../../../codecs/schema-history/field-node.js';
import { schemaInNotes } from '../../../log/format/schema-notes.js';
import type { TableState } from '../../../engine/tables/table-state.js';
import { tupleOf } from '../../../log/batch.js';
import type { LogEntry } from '../../../log/byte-log.js';
import { caseVariants, foldCase } from './letter-case.js';
import { escapeForPattern } from './text-search.js';

/** True if encoded batches may have something to erase. */
export type ByteSearch = (bytes: Uint8Array) => boolean;

/** Above this many texts, searching with a regular expression is slower than decoding the batches. */
const TEXTS_MAX = 1000;

/** The start of a text is enough to find it. A long one would exceed the size limit of regular expressions. */
const LENGTH_MAX = 32;

/** Each byte becomes one character, so that the search functions of strings can be used. They are much faster. */
const bytesAsText = new TextDecoder('latin1');
const encoder = new TextEncoder();

export const EVERYTHING: ByteSearch = () => true;

/**
 * Searches encoded batches for texts in any letter case, which is much faster than decoding them. Both codecs write
 * strings in UTF-8, JSON with escapes. It can have false positives, but no false negatives.
 */
export function byteSearch(texts: readonly string[]): ByteSearch {
  if (texts.length > TEXTS_MAX) return EVERYTHING;
  if (texts.length === 0) return () => false;
  const forms = new Set(texts.flatMap((text) => [text, JSON.stringify(text).slice(1, -1)]).map(foldCase));
  const pattern = new RegExp(
    Array.from(forms, (form) => Array.from(form).slice(0, LENGTH_MAX).map(inAnyCase).join('')).join('|'),
  );
  return (bytes) => pattern.test(bytesAsText.decode(bytes));
}

/** A regular expression for the bytes of a character in any letter case. */
function inAnyCase(folded: string): string {
  const forms = caseVariants(folded).map((one) => escapeForPattern(bytesAsText.decode(encoder.encode(one))));
  return forms.length === 1 ? forms[0]! : `(?:${forms.join('|')})`;
}

/** Searches for the changes of rows, and of those that refer to them. */
export function rowSearch(rows: readonly { table: TableState; key: unknown }[]): ByteSearch {
  const texts = rows.map(({ table, key }) => textOfKey(table, key));
  return texts.includes(undefined) ? EVERYTHING : byteSearch(texts as string[]);
}

/** A text that each encoded change of a row has; undefined if there is none, as with a number as key. */
export function textOfKey({ definition }: TableState, key: unknown): string | undefined {
  const { primaryKey, shape, isMigrated } = definition;
  // A migration step may have changed the key.
  if (isMigrated === true || shape.kind !== 'record') return undefined;
  return tupleOf(key).find((part, i): part is string => {
    const field = shape.fields.find(({ name }) => name === primaryKey[i]);
    // Literals are encoded as numbers.
    return typeof part === 'string' && part !== '' && field?.shape.kind === 'string';
  });
}

/**
 * Returns a function that applies a byte search to a log entry. An entry always matches if a string key had another
 * type when it was written (literals are encoded as numbers), or if its events need a migration step, which could
 * construct the searched string.
 */
export function entrySearch(current: CurrentSchema): (entry: LogEntry, search: ByteSearch) => boolean {
  const searchable = new Map<string, boolean>();
  return ({ body, schema: { fingerprint, notes } }, search) => {
    let hasTexts = searchable.get(fingerprint);
    if (hasTexts === undefined) {
      const mapping = SchemaMapping.of(schemaInNotes(notes), current);
      hasTexts = hasTextKeys(mapping) && !mapping.hasEventSteps;
      searchable.set(fingerprint, hasTexts);
    }
    return !hasTexts || search(body);
  };
}

/** True if every key field that is a string now is also a string in the stored schema. */
function hasTextKeys(mapping: SchemaMapping): boolean {
  return mapping.written.tables.every((table) => {
    const now = mapping.tableOf(table.name);
    if (now === undefined && !mapping.isDropped('tables', table.name)) return true;
    const writer = mapping.asWritten(table);
    const isText = ({ definitions }: FieldNode): boolean => definitions.every(({ shape }) => shape.kind === 'string');
    // Check dropped tables too: their rows are erased with those of a later table of the same name.
    if (now === undefined) return table.primaryKey.every((name) => isText(writer.root.fields.get(name)!));
    const reader = mapping.asDefined(now);
    const keys = now.primaryKey.map((name) => reader.root.fields.get(name)!).filter(isText);
    const stored = [...writer.root.fields.values()].filter(isText).map((node) => writer.idAt(node));
    return keys.every((key) => reader.idsAt(key).some((id) => stored.includes(id)));
  });
}
