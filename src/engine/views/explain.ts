import type { IndexKind, IndexDefinition } from '../../codecs/definitions/index-definition.js';
import type { KeyPart } from '../../codecs/keys/key.js';
import type { RangeBound } from '../../codecs/keys/key-range.js';
import type { ScanPlan } from './scan-iterator.js';
import type { ReadContext } from './read-context.js';

/**
 * One end of the range that a scan reads. A bound with fewer parts than a key matches every key that starts with it.
 * Parts that JSON cannot represent are strings: Dates in ISO 8601, bigints and infinities as `String` prints them.
 */
export interface Bound {
  readonly key: readonly (string | number | boolean | null)[];
  /** True if keys that start with the bound are in the range. */
  readonly inclusive: boolean;
  /** True if the last part is a prefix of a string, not the whole string. */
  readonly startsWith: boolean;
}

/**
 * The plan of a scan, computed without reading rows. It is plain data that survives JSON unchanged. The cost of a scan
 * is proportional to `entries + past`, and it reads at most `rowsMax` rows of the table.
 */
export interface Explanation {
  readonly table: string;
  /** The index that is read; `primaryKey` if none was named. */
  readonly index: string;
  /** How the index derives its keys from a row. */
  readonly kind: IndexKind;
  readonly unique: boolean;
  /** True if the index may lack some rows: it is sparse, or has a `where`. */
  readonly partial: boolean;
  /** The sort order of the rows: the parts of the index, then the fields of the primary key. */
  readonly order: readonly string[];
  readonly reverse: boolean;
  /** The ends of the range in index order, even if `reverse` is set; absent if the range is unbounded on that side. */
  readonly from?: Bound;
  readonly to?: Bound;
  /** The offset whose state is read; in a transaction, the offset that its batch will have. */
  readonly offset: number;
  /** The exact number of entries that the newest state has in the range. */
  readonly entries: number;
  /** The number of removed entries in the range that the scan also has to visit, because it reads an older state. */
  readonly past: number;
  /** True if the view sees every entry in the range, so that a scan without a limit reads `entries` entries. */
  readonly exact: boolean;
  readonly tableRows: number;
  /** The most rows that the scan can read; without a filter, at most `limit`. */
  readonly rowsMax: number;
  /** The most rows that the scan returns; absent if there is no limit. */
  readonly limit?: number;
  readonly filter: boolean;
  /** In a strict store, the most consecutive rows that the filter may reject. */
  readonly filterRows?: number;
}

export function explain(plan: ScanPlan, context: ReadContext): Explanation {
  const { table, index, interval, reverse, limit, filter, version } = plan;
  const { low, high } = interval;
  context.readSet?.add(index, interval);
  context.readSet?.add(table.primary);
  const entries = index.tree.countBetween(low, high);
  const exact = index.changedAt <= version;
  let past = 0;
  if (!exact) for (const partition of index.history.partitionsAt(version)) past += partition.countBetween(low, high);
  const tableRows = table.rowCountAt(version);
  const readable = Math.min(entries + past, tableRows);
  const start = boundOf(low, -1);
  const end = boundOf(high, 1);
  return {
    table: table.name,
    index: index.plan.name,
    kind: index.plan.kind,
    unique: index.plan.unique,
    partial: index.plan.partial || index.plan.sparse,
    order: [...partsOf(index.plan), ...(index === table.primary ? [] : table.definition.primaryKey)],
    reverse,
    ...(start && { from: start }),
    ...(end && { to: end }),
    offset: context.offset,
    entries,
    past,
    exact,
    tableRows,
    rowsMax: filter === undefined ? Math.min(readable, limit) : readable,
    ...(limit !== Infinity && { limit }),
    filter: filter !== undefined,
    ...(filter !== undefined && filter.rowsMax !== Infinity && { filterRows: filter.rowsMax }),
  };
}

function partsOf({ kind, named }: IndexDefinition): readonly string[] {
  const [field] = named;
  const parts: Readonly<Record<IndexKind, readonly string[]>> = {
    primaryKey: named,
    on: named,
    each: [`each of ${field}`],
    keys: [`names of ${field}`],
    entries: [`names of ${field}`, `values of ${field}`],
    by: ['computed'],
  };
  return parts[kind];
}

/** @param outward the side of a bound that includes the keys which start with it */
function boundOf({ parts, side, isPrefix }: RangeBound, outward: -1 | 1): Bound | undefined {
  if (parts.length === 0) return undefined;
  return { key: parts.map(plain), inclusive: side === outward, startsWith: isPrefix };
}

function plain(part: KeyPart): string | number | boolean | null {
  if (typeof part === 'bigint') return String(part);
  if (typeof part === 'number') return Number.isFinite(part) ? part + 0 : String(part);
  return part instanceof Date ? part.toISOString() : part;
}
