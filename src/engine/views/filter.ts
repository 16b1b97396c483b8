import { MemoirError } from '../../platform/errors.js';
import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareParts, isKeyPart } from '../../codecs/keys/key.js';
import type { AnyRange, KeyInterval } from '../../codecs/keys/key-range.js';
import type { TableIndex } from '../indexes/table-index.js';

export interface Filter {
  readonly test: (row: Row) => boolean;
  /** The most consecutive rows that the filter may reject. */
  readonly rowsMax: number;
}

export interface FilteredScan {
  readonly table: { readonly name: string };
  readonly index: TableIndex;
  readonly interval: KeyInterval;
}

export function filterOf({ filter }: AnyRange, rowsMax: number): Filter | undefined {
  return filter === undefined ? undefined : { test: filter as (row: Row) => boolean, rowsMax };
}

/** Applies a filter to the rows of one scan, and limits how many consecutive rows it may reject. */
export class ScanFilter {
  readonly #scan: FilteredScan;
  readonly #filter: Filter;
  #rejected = 0;

  constructor(scan: FilteredScan, filter: Filter) {
    this.#scan = scan;
    this.#filter = filter;
  }

  /** @throws `FilterRefused` */
  accepts(row: Row): boolean {
    const { test, rowsMax } = this.#filter;
    if (test(row)) {
      this.#rejected = 0;
      return true;
    }
    if (++this.#rejected > rowsMax) throw refused(this.#scan, test, row, rowsMax);
    return false;
  }
}

function refused(scan: FilteredScan, test: Filter['test'], row: Row, limit: number): MemoirError {
  const { table, index, interval } = scan;
  const name = index.plan.name;
  const actual = index.tree.countBetween(interval.low, interval.high);
  const fields = fieldsRead(test, row);
  const partial = `{ on: [${quoted(index.plan.named)}], where: the filter }`;
  return new MemoirError(
    'FilterRefused',
    `${table.name}.${name}: the filter rejected more than ${limit} consecutive rows (strict.filterRows) of ` +
      `${actual} in the range. Narrow the range, or add an index such as ${suggestIndex(scan, fields, row) ?? partial}`,
    { table: table.name, index: name, limit, actual, ...(fields.length > 0 && { path: fields.join(',') }) },
  );
}

/** Suggests an index by the fields that are equal for the whole range, followed by those that the filter reads. */
function suggestIndex({ index, interval }: FilteredScan, fields: readonly string[], row: Row): string | undefined {
  const list = fields.find((field) => Array.isArray(row[field]));
  if (list !== undefined) return `{ each: ${quoted([list])} }`;
  const { kind, named } = index.plan;
  const { low, high } = interval;
  let equal = 0;
  while (equal < low.parts.length && equal < high.parts.length && isEqual(equal)) equal++;
  function isEqual(i: number): boolean {
    const cut = (low.isPrefix && i === low.parts.length - 1) || (high.isPrefix && i === high.parts.length - 1);
    return !cut && compareParts(low.parts[i]!, high.parts[i]!) === 0;
  }
  const leading = kind === 'on' || kind === PRIMARY ? named.slice(0, equal) : [];
  const filtered = fields.filter((field) => !leading.includes(field) && isKeyPart(row[field] ?? null));
  return filtered.length === 0 ? undefined : `[${quoted([...leading, ...filtered])}]`;
}

function fieldsRead(test: Filter['test'], row: Row): readonly string[] {
  const read = new Set<string>();
  const tracked = new Proxy(row, {
    get(target, name): unknown {
      if (typeof name === 'string' && Object.hasOwn(target, name)) read.add(name);
      return Reflect.get(target, name);
    },
  });
  try {
    test(tracked);
  } catch {
    // The fields read before the error are reported.
  }
  return [...read];
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `'${name}'`).join(', ');
}
