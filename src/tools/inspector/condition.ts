import { Buffer } from 'node:buffer';

import { DEFINITION_OF, MemoirError, messageOf, type HasDefinitions, type Shape } from '../../core/facade.js';
import { parseTimeZone, timeOf } from '../../store/facade.js';
import { canBe, unknownField } from './field-paths.js';
import type { RequestParameters } from './request-parameters.js';
import { readAt, type Source } from './source.js';
import { parseFilter, type RowTest } from './where.js';

/** A single word, or text in quotes. */
const SEARCH = /^\s*(?:'([^']*)'|"([^"]*)"|([^\s=<>!()'"]+))\s*$/;

/** The filter of a request. Past rows are read by the current definition, so that has the fields of all moments. */
export async function conditionAsked(source: Source, table: string, parameters: RequestParameters): Promise<RowTest> {
  // The view of a user's wrapper of a store may have no definitions.
  const definition = await readAt(source, source.head, (now) =>
    (now as Partial<HasDefinitions>)[DEFINITION_OF]?.(table),
  );
  return conditionOf(parameters.required('where'), parameters.text('zone'), definition?.shape);
}

/**
 * The condition in a filter field: a search in all fields if it is a single word or text in quotes, and otherwise as
 * `parseWhere` reads it.
 *
 * @param zone the time zone of the user, such as `Europe/Berlin`, for times without one
 */
export function conditionOf(text: string, zone?: string, row: Shape = { kind: 'plain' }): RowTest {
  const found = SEARCH.exec(text);
  if (found !== null) return searchFor(found[1] ?? found[2] ?? found[3]!, zone);
  try {
    return parseFilter(text, {
      unknownField: (field) => unknownField(row, field),
      canBe: (field, word) => canBe(row, field, word),
      timeOf: (time) => timeOf(time, zone),
    });
  } catch (error) {
    if (/[=<>]|\bis\s+(not\s+)?(null|missing)\b/i.test(text)) throw error;
    throw new MemoirError('OptionInvalid', `${messageOf(error)}. To search for this text, put it in quotes`);
  }
}

/** What rows hold. */
type Stored = string | number | bigint | boolean | object | null | undefined;

/** Searches values as the page shows them: with the keys within them, times in the user's zone, and bytes in hex. */
function searchFor(wanted: string, zone: string | undefined): RowTest {
  const pattern = new RegExp(RegExp.escape(wanted), 'i');
  // Formatting is slow, so skip the types that the text cannot match.
  const fitsBytes = /^[\da-f]+$/i.test(wanted);
  const fitsBigint = /\dn$/.test(wanted);
  const fitsUtc = /^[-\d:.]*[tz][-\d:.z]*$/i.test(wanted);
  const aheadAt = /^[-\d:. ]+$/.test(wanted) ? parseTimeZone(zone) : undefined;
  const contains = (value: Stored): boolean => {
    if (typeof value === 'bigint') return pattern.test(fitsBigint ? `${value}n` : String(value));
    if (typeof value !== 'object' || value === null) return value !== undefined && pattern.test(String(value));
    if (value instanceof Uint8Array) return fitsBytes && pattern.test(Buffer.from(value).toString('hex'));
    if (Array.isArray(value)) return value.some(contains);
    if (!(value instanceof Date))
      return Object.entries(value).some((entry) => entry[1] !== undefined && contains(entry));
    if (aheadAt === undefined) return fitsUtc && pattern.test(value.toJSON());
    const local = new Date(+value + aheadAt(+value));
    return !Number.isNaN(+local) && pattern.test(local.toISOString().replace('T', ' '));
  };
  return (row) => (Object.values(row) as Stored[]).some(contains);
}
