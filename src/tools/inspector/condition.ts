import { parseWhere, type RowTest } from './where.js';

/** A single word, or text in quotes. */
const SEARCH = /^\s*(?:'([^']*)'|"([^"]*)"|([^\s=<>!()'"]+))\s*$/;

const DEPTH_MAX = 4;
const ITEMS_MAX = 100;

/**
 * The condition in a filter field: a search in all fields if it is a single word or text in quotes, and otherwise as
 * `parseWhere` reads it.
 *
 * @param zone the time zone of the user, such as `Europe/Berlin`, for times without one
 */
export function conditionOf(text: string, zone = 'UTC'): RowTest {
  const found = SEARCH.exec(text);
  if (found === null) return parseWhere(text, { timeOf: (time) => timeIn(zone, time) });
  const wanted = found[1] ?? found[2] ?? found[3]!;
  const pattern = new RegExp(wanted.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'), 'i');
  const search: Search = { pattern, fitsTimes: /^[-\d:.tz]+$/i.test(wanted) };
  return (row) => contains(row, search, 0);
}

interface Search {
  readonly pattern: RegExp;
  /** Whether the search text could match a formatted Date. If not, Dates are skipped, since formatting is slow. */
  readonly fitsTimes: boolean;
}

/** What rows hold. */
type Stored = string | number | bigint | boolean | object | null | undefined;

function contains(value: Stored, search: Search, depth: number): boolean {
  if (typeof value !== 'object') return value !== undefined && search.pattern.test(String(value));
  if (value === null || depth === DEPTH_MAX || value instanceof Uint8Array) return false;
  if (value instanceof Date) return search.fitsTimes && search.pattern.test(value.toISOString());
  const items: readonly Stored[] = Array.isArray(value) ? value : Object.values(value);
  for (let i = 0; i < items.length && i < ITEMS_MAX; i++) if (contains(items[i], search, depth + 1)) return true;
  return false;
}

/** Parses a local time in a time zone to milliseconds since 1970. Returns NaN for invalid text. */
function timeIn(zone: string, text: string): number {
  if (!/^\d{4}-\d\d-\d\d/.test(text)) return NaN;
  // Reject impossible dates: `Date.parse` reads 31 April as 1 May.
  if (new Date(text.slice(0, 10)).getUTCDate() !== Number(text.slice(8, 10))) return NaN;
  const iso = text.replace(' ', 'T');
  if (/(Z|[+-]\d\d:?\d\d)$/i.test(iso.slice(10))) return Date.parse(iso);
  const asUtc = Date.parse(`${iso.length === 10 ? `${iso}T00:00` : iso}Z`);
  if (Number.isNaN(asUtc)) return NaN;
  // Subtract the zone's UTC offset. This can be wrong in the hours around a daylight saving change.
  return asUtc - (clockIn(zone, asUtc) - asUtc);
}

/** What clocks in a zone show at a time, read as if it were UTC. */
function clockIn(zone: string, time: number): number {
  // The Swedish locale formats dates like ISO 8601.
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone: zone, dateStyle: 'short', timeStyle: 'medium' });
  return Date.parse(`${format.format(time).replace(' ', 'T')}Z`) + (time % 1000);
}
