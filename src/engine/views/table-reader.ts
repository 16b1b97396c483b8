import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import {
  commonParts,
  FULL_RANGE,
  prefixInterval,
  toInterval,
  type AnyRange,
  type KeyInterval,
  type RangeBound,
} from '../../codecs/keys/key-range.js';
import { indexError, toKey, type Key } from '../../codecs/keys/key.js';
import { MemoirError, show } from '../../platform/errors.js';
import { countEntries } from '../indexes/count-entries.js';
import type { TableIndex } from '../indexes/table-index.js';
import type { TableState } from '../tables/table-state.js';
import { explain, type Explanation } from './explain.js';
import { filterOf } from './filter.js';
import { lazyAsJson } from './lazy-json.js';
import { intervalAfter, tokenAfter, wasOnEarlierPage } from './page-token.js';
import type { ReadContext } from './read-context.js';
import { ScanIterator, type RowIterator, type ScanPlan } from './scan-iterator.js';
import { statisticsOf, WITH_PRIMARY_KEY, type TableStatistics } from './statistics.js';
import { firstRows, INSPECT, sizesOf, summary } from './summary.js';
import type { Page, PageToken } from './view-types.js';
import { KEYS_VERSION, type AddKeys } from '../../codecs/values/required-keys.js';
import type { RowGuards } from '../../codecs/values/row-guards.js';

type AnyPageRange = AnyRange & { readonly after?: PageToken };

/** The lazy result of `scan`: each iteration reads the rows again. */
export class Scan implements Iterable<Row> {
  readonly #plan: ScanPlan;
  readonly #context: ReadContext;

  constructor(plan: ScanPlan, context: ReadContext) {
    this.#plan = plan;
    this.#context = context;
  }

  [Symbol.iterator](): RowIterator {
    const rows = new ScanIterator(this.#plan);
    this.#context.readSet?.addScan(this.#plan, rows);
    return rows;
  }

  toJSON(): object {
    return lazyAsJson(this, this.#context.rulesVersion);
  }

  [INSPECT](): object {
    return scanSummary(
      () => this.#plan,
      (plan) => new ScanIterator(plan),
    );
  }
}

/**
 * What `console.log` shows of a scan. It does not run a filter, which may be slow, keep state, or read other tables.
 *
 * @param iterate starts the scan without recording it
 */
export function scanSummary(plan: () => ScanPlan, iterate: (plan: ScanPlan) => RowIterator): object {
  return summary(
    'Scan',
    () => ({ table: plan().table.name, index: plan().index.plan.name }),
    () => (plan().filter === undefined ? firstRows(iterate(plan())) : { filtered: true }),
  );
}

/** What `console.log` shows of a view or a transaction. */
export function tablesSummary(
  name: string,
  facade: object,
  context: () => Pick<ReadContext, 'offset' | 'assertOpen'>,
): object {
  return summary(
    name,
    () => ({ offset: context().offset }),
    () => {
      context().assertOpen();
      return tableSizes(facade);
    },
  );
}

/** The sizes of the tables of a view or a transaction, which are its inherited enumerable properties. */
export function tableSizes(facade: object): object {
  const names: string[] = [];
  for (const name in facade) names.push(name);
  return sizesOf(names, (name) => UntypedTableReader.rowCountOf(Reflect.get(facade, name) as UntypedTableReader));
}

/** Reads a table in a view or a transaction. `TableReader` in view-types.ts is its public type. */
export class UntypedTableReader {
  constructor(
    protected readonly table: TableState,
    protected readonly context: ReadContext,
  ) {}

  /** True if rows may contain Dates or bytes. */
  get hasMutableValues(): boolean {
    return this.table.definition.hasMutableValues;
  }

  /** The `mode` of the outcome rules, which only a machine has, for its old entries. */
  get rulesMode(): RowGuards['mode'] {
    return this.context.guards?.mode;
  }

  /** Undefined unless a program must get the rows with keys that they may lack. */
  get addKeys(): AddKeys | undefined {
    const { addKeys } = this.table.definition;
    return addKeys && (this.context.rulesVersion ?? KEYS_VERSION) >= KEYS_VERSION ? addKeys : undefined;
  }

  get mayHaveBytes(): boolean {
    return this.table.definition.mayHaveBytes;
  }

  /** Statistics for the query planner. Using them is not recorded as a read. */
  get statistics(): TableStatistics {
    this.context.assertOpen();
    return statisticsOf(this.table, this.context);
  }

  /** False if the view has rows that the table's indexes lack, so that `count` must read rows. */
  get countsEntries(): boolean {
    return true;
  }

  get size(): number {
    this.context.assertOpen();
    this.context.readSet?.add(this.table.primary);
    return this.rowCount();
  }

  get(key: unknown): Row | undefined {
    const { context, table } = this;
    context.assertOpen();
    if (typeof key === 'string' && context.readSet === undefined && table.definition.bare)
      return table.rowByString(key, context.version);
    const parts = table.toPrimaryKey(key);
    context.readSet?.add(table.primary, prefixInterval(parts));
    return table.rowByKey(parts, context.version);
  }

  getOrThrow(key: unknown): Row {
    return this.get(key) ?? this.notFound(PRIMARY, this.table.toPrimaryKey(key));
  }

  has(key: unknown): boolean {
    return this.get(key) !== undefined;
  }

  find(name: string, ...key: readonly unknown[]): Row | undefined {
    const index = this.indexNamed(name);
    const { unique, width } = index.plan;
    if (!unique) throw indexError('RangeInvalid', index.place, 'the index is not unique. Use first or scan');
    if (width > 0 && key.length !== width)
      throw indexError('KeyInvalid', index.place, `the key needs ${width} parts, got ${key.length}`, { key });
    return this.findIn(index, key);
  }

  findOrThrow(name: string, ...key: readonly unknown[]): Row {
    return this.find(name, ...key) ?? this.notFound(name, key);
  }

  scan(...args: readonly [unknown?, unknown?]): Iterable<Row> {
    return new Scan(this.planFor(args, {}, this.context.snapshotVersion()), this.context);
  }

  first(...args: readonly [unknown?, unknown?]): Row | undefined {
    return this.#firstOf(args, false);
  }

  last(...args: readonly [unknown?, unknown?]): Row | undefined {
    return this.#firstOf(args, true);
  }

  count(...args: readonly [unknown?, unknown?]): number {
    const plan = this.planFor(args, {});
    if (this.countsEntries && hasRowForEachEntry(plan)) {
      this.context.readSet?.add(plan.index, plan.interval);
      return countEntries(plan.index, plan.interval, plan.version);
    }
    const pass = this.pass(plan);
    let count = 0;
    while (pass.next().done !== true) count++;
    return count;
  }

  page(...args: readonly [unknown?, unknown?]): Page<Row> {
    const named = typeof args[0] === 'string';
    const { after, ...range } = ((named ? args[1] : args[0]) ?? {}) as AnyPageRange;
    const plan = this.planFor(named ? [args[0], range] : [range], {});
    const { limit, interval } = plan;
    if (!Number.isFinite(limit) || limit < 1)
      throw indexError('RangeInvalid', plan.index.place, `pages need a limit from 1, got ${show(range.limit)}`);
    const rest = after === undefined ? undefined : intervalAfter(after, plan, this.context);
    const pass = this.pass({ ...plan, limit: Infinity, interval: rest ?? interval });
    const rows: Row[] = [];
    let last: Key | undefined;
    for (const row of pass) {
      if (rest !== undefined && wasOnEarlierPage(row, plan, rest)) continue;
      if (rows.length === limit) return { rows, next: tokenAfter(last!, this.context) };
      rows.push(row);
      last = pass.lastKey;
    }
    return { rows };
  }

  explain(...args: readonly [unknown?, unknown?]): Explanation {
    return explain(this.planFor(args, {}), this.context);
  }

  longestPrefix(...args: readonly [unknown, unknown?]): Row | undefined {
    const named = typeof args[0] === 'string' && Array.isArray(args[1]);
    const index = this.indexNamed(named ? args[0] : PRIMARY);
    const argument = named ? args[1] : args[0];
    const place = index.place;
    const key = toKey(Array.isArray(argument) ? argument : [argument], place).map(index.plan.fold);
    const text = key.at(-1);
    if (typeof text !== 'string' || (index.plan.width > 0 && key.length !== index.plan.width))
      throw indexError('KeyInvalid', place, 'longestPrefix needs a whole key whose last part is a string', { key });
    this.context.assertOpen();
    const head = key.slice(0, -1);
    this.context.readSet?.add(index, { low: prefixInterval([...head, '']).low, high: prefixInterval(key).high });
    return this.#longest(index, head, text);
  }

  [INSPECT](): object {
    const { table, context } = this;
    return summary(
      'Table',
      () => ({ name: table.name, offset: context.offset }),
      () => this.contents(),
    );
  }

  /** The size of a table, which does not count as a read. */
  static rowCountOf(reader: UntypedTableReader): number {
    return reader.rowCount();
  }

  /** The size and the first rows, which do not count as a read. */
  protected contents(): object {
    const { table, context } = this;
    context.assertOpen();
    const { version } = context;
    const all = { table, index: table.primary, interval: FULL_RANGE, reverse: false, limit: Infinity, version };
    return { size: this.rowCount(), ...firstRows(this.iterate({ ...all, filter: undefined, context })) };
  }

  protected findIn(index: TableIndex, key: readonly unknown[]): Row | undefined {
    const { context, table } = this;
    const { name, width, fold } = index.plan;
    // Fall back to a scan for past states and for keys of unknown width, which the hash table cannot look up.
    if (width === 0 || index.changedAt > context.version) return this.first(name, { prefix: key });
    context.assertOpen();
    const folded = toKey(key, index.place).map(fold);
    context.readSet?.add(index, prefixInterval(folded));
    const slot = index === table.primary ? table.slotOf(folded) : index.findSlot(folded);
    return slot < 0 ? undefined : table.rowAt(slot, context.version);
  }

  protected rowCount(): number {
    return this.table.rowCountAt(this.context.version);
  }

  /** Starts a scan, and records it for live queries. */
  protected pass(plan: ScanPlan): RowIterator {
    const pass = new ScanIterator(plan);
    this.context.readSet?.addScan(plan, pass);
    return pass;
  }

  /** Starts a scan that is not recorded. */
  protected iterate(plan: ScanPlan): RowIterator {
    return new ScanIterator(plan);
  }

  /** Plans a scan from the arguments `(index?, range?)`. */
  protected planFor(
    [first, second]: readonly [unknown?, unknown?],
    override: { readonly reverse?: boolean; readonly limit?: number },
    version = this.context.version,
  ): ScanPlan {
    this.context.assertOpen();
    const index = this.indexNamed(typeof first === 'string' ? first : PRIMARY);
    const argument = typeof first === 'string' ? second : first;
    const range = (argument === undefined ? {} : argument) as AnyRange;
    const width = (argument as { [WITH_PRIMARY_KEY]?: true } | null | undefined)?.[WITH_PRIMARY_KEY] ? 0 : index.width;
    const interval = toInterval(range, width, index.plan.fold, index.place);
    const reverse = (range.reverse ?? false) !== (override.reverse ?? false);
    const limit = Math.min(range.limit ?? Infinity, override.limit ?? Infinity);
    const { table, context } = this;
    const filter = filterOf(range, context.filterRows);
    return { table, index, interval, reverse, limit, version, filter, context };
  }

  protected indexNamed(name: unknown): TableIndex {
    const index = this.table.registry.find(name, this.context.offset);
    this.context.indexesRead?.add(index.plan);
    return index;
  }

  protected notFound(index: string, key: readonly unknown[]): never {
    throw new MemoirError('RowNotFound', `${this.table.name} has no row with ${index} ${key.map(show).join(', ')}`, {
      table: this.table.name,
      index,
      key,
    });
  }

  #firstOf(args: readonly [unknown?, unknown?], reverse: boolean): Row | undefined {
    const step = this.pass(this.planFor(args, { reverse, limit: 1 })).next();
    return step.done === true ? undefined : step.value;
  }

  /** Finds the row whose key is the longest prefix of `text`. Each seek skips to the longest remaining candidate. */
  #longest(index: TableIndex, head: Key, text: string): Row | undefined {
    let high: RangeBound = prefixInterval([...head, text]).high;
    for (;;) {
      const interval: KeyInterval = { low: prefixInterval(head).low, high };
      const { table, context } = this;
      const { version } = context;
      const plan = { table, index, interval, reverse: true, limit: 1, version, filter: undefined, context };
      const pass = this.iterate(plan);
      const step = pass.next();
      const found = pass.lastKey?.[head.length];
      if (step.done === true || typeof found !== 'string') return undefined;
      if (text.startsWith(found)) return step.value;
      high = prefixInterval([...head, commonPrefix(found, text)]).high;
    }
  }
}

function hasRowForEachEntry({ index: { plan }, interval, limit, filter }: ScanPlan): boolean {
  const mayRepeatRows = plan.multi && commonParts(interval).length < plan.width;
  return !mayRepeatRows && limit === Infinity && filter === undefined;
}

/** The common prefix of two strings, in whole code points. */
function commonPrefix(a: string, b: string): string {
  let n = 0;
  while (n < a.length && n < b.length && a.charCodeAt(n) === b.charCodeAt(n)) n++;
  const prefix = a.slice(0, n);
  return prefix.isWellFormed() ? prefix : prefix.slice(0, -1);
}
