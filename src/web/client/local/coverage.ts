// Determines for which ranges a client is certain to hold every row.
//
// For each part of a query, the server sends the first `limit` rows in order. If it has sent fewer, the client holds
// all rows that meet the condition. Otherwise it holds all of them up to the last row sent. This stays true after
// optimistic updates, because waiting commands change only rows that the client holds.

import {
  compileCondition,
  compileKey,
  compileOrder,
  compileRows,
  conjunctsOf,
  idOfAll,
  linksOf,
  Run,
  withoutPauses,
  type Column,
  type Condition,
  type Included,
  type Link,
  type OrderTerm,
  type Selection,
  type Source,
} from '../../../query/facade.js';
import { equalPlain, plainToJson } from '../../../core/facade.js';
import type { MirrorReference, MirrorTable, Row } from '../../protocol/mirror-table.js';

/** Some rows of a table. */
export interface Range {
  readonly table: string;
  /** The field values that all rows of the range share. */
  readonly fixed: Row;
  /** Further conditions that all rows of the range meet. */
  readonly conditions?: readonly Condition[];
  readonly order?: readonly OrderTerm[] | undefined;
  readonly after?: Selection['after'];
}

/** How much of a range the client is certain to hold: all rows, those up to the given row, or none (undefined). */
export type Reach = 'all' | Row | undefined;

interface FieldsRead {
  readonly table: string;
  readonly fields: readonly string[];
}

export const compiledRows = cached((selection: Selection) => withoutPauses(compileRows(selection)));
const textOf = cached<Condition, string>(plainToJson);
const testOf = cached((condition: Condition) => compileCondition(condition));

export function cached<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const values = new WeakMap<K, V>();
  return (key) => values.getOrInsertComputed(key, () => compute(key));
}

/** The fields of a row that a condition reads. */
export function fieldsIn(condition: Condition): readonly string[] {
  if (condition.kind === 'has') return condition.link.from;
  if ('of' in condition) return [condition.of].flat().flatMap(fieldsIn);
  return 'path' in condition ? condition.path.slice(0, 1) : [];
}

/** The values by which a selection groups or sorts its rows, and those that it measures. */
export function columnsOf({ group, order = [] }: Partial<Selection>): readonly Column[] {
  if (group !== undefined) return [...group.keys, ...group.measures].flatMap(({ column }) => column ?? []);
  return order.map(({ column, path }) => column ?? { via: [], path });
}

/** The fields that a selection names, with their tables. A table can occur several times. */
export const readsOf = cached((source: Source & Partial<Selection>): readonly FieldsRead[] => {
  const { table, where, key, select = [], with: included = [] } = source;
  const columns = columnsOf(source);
  const steps = columns.flatMap(({ via, path }) =>
    [source, ...via].map((one, i) => ({ table: one.table, fields: via[i]?.from ?? path.slice(0, 1) })),
  );
  const fields = [key, fieldsIn(where), select, ...included.map(({ from }) => from)].flat();
  const links = [...included, ...linksOf(where), ...columns.flatMap(({ via }) => via)];
  return [{ table, fields }, ...steps, ...links.flatMap((link) => readsOf(link))];
});

/** The tables that a selection reads. */
export const tablesOf = cached((source: Source): readonly string[] => [
  ...new Set(readsOf(source).map(({ table }) => table)),
]);

/** The rows of a source that have a join key. */
export function rangeOf({ table, where, key: fields }: Source, key: readonly unknown[]): Range {
  const conditions = conjunctsOf(where);
  const equalities = conditions.flatMap((one) =>
    one.kind === 'in' && one.values.length === 1 && one.path.length === 1 && !one.ignoreCase
      ? [[one.path[0]!, one.values[0]] as const]
      : [],
  );
  return { table, conditions, fixed: Object.fromEntries([...equalities, ...fields.map((name, i) => [name, key[i]])]) };
}

export function hasLinks(condition: Condition): boolean {
  return linksOf(condition).length > 0;
}

function isAmong(conditions: readonly Condition[], condition: Condition): boolean {
  return conditions.some((other) => textOf(other) === textOf(condition));
}

/** A synced query, or the part of one that reads related rows. */
class Part {
  readonly conditions: readonly Condition[];
  readonly #run: Run;
  readonly #parent: Part | undefined;
  #found: Map<unknown, readonly Row[]> | undefined;

  constructor(
    readonly selection: Selection | Included,
    parent: Part | undefined,
    run: Run,
  ) {
    this.conditions = conjunctsOf(selection.where);
    this.#parent = parent;
    this.#run = run;
  }

  /** The rows that the server has sent for this part, by the id of the key that relates them. */
  get found(): ReadonlyMap<unknown, readonly Row[]> {
    if (this.#found !== undefined) return this.#found;
    const { selection } = this;
    const keyOf = compileKey('from' in selection ? selection.from : []);
    const found = (this.#found = new Map());
    for (const row of this.#parent === undefined ? [{}] : [...this.#parent.found.values()].flat()) {
      const key = keyOf(row);
      if (key) found.getOrInsertComputed(idOfAll(key), () => compiledRows(selection)(this.#run, key, selection.after));
    }
    return found;
  }

  /**
   * Returns how much of a range this part covers.
   *
   * @param open the `$has` conditions that the client cannot evaluate locally. The part must have them, too.
   */
  reach({ fixed, conditions = [], order, after }: Range, open: readonly Condition[]): Reach {
    const { key, limit, after: ownAfter, order: ownOrder } = this.selection;
    const isImplied = (condition: Condition): boolean =>
      (!hasLinks(condition) &&
        fieldsIn(condition).every((field) => Object.hasOwn(fixed, field)) &&
        testOf(condition)(fixed)) ||
      isAmong(conditions, condition);
    if (!this.conditions.every(isImplied) || !key.every((field) => Object.hasOwn(fixed, field))) return undefined;
    if (!open.every((condition) => isAmong(this.conditions, condition))) return undefined;
    if (this.#parent === undefined && limit === Infinity && ownAfter === undefined) return 'all';
    const varying = (terms: readonly OrderTerm[] = []) => terms.filter(({ path }) => !Object.hasOwn(fixed, path[0]!));
    if (ownAfter !== undefined && !equalPlain([order, after], [ownOrder, ownAfter])) return undefined;
    const rows = this.found.get(idOfAll(key.map((field) => fixed[field])));
    if (rows === undefined || rows.length < limit) return rows && 'all';
    const isFixedHere = (field: string): boolean =>
      key.includes(field) || equalPlain(rows.at(-1)?.[field], fixed[field]);
    // The part's last row bounds the range only if both fix the same fields and have the same order.
    const isComparable = Object.keys(fixed).every(isFixedHere) && equalPlain(varying(order), varying(ownOrder));
    return order !== undefined && isComparable ? rows.at(-1) : undefined;
  }
}

/** What the client holds of one state of the server. */
export class Coverage {
  /** Reads the server's rows, without the effects of commands. */
  readonly server: Run;
  /** The rows that commands have inserted, by the id of their table and key. The server has none that refer to them. */
  readonly #inserted = new Set<unknown>();
  readonly #tables: ReadonlyMap<string, MirrorTable>;
  readonly #parts = new Map<string, Part[]>();

  /** @param rowsPerHasFilter how many rows the server sends for each `$has` */
  constructor(
    view: object,
    synced: readonly Selection[],
    tables: ReadonlyMap<string, MirrorTable>,
    rowsPerHasFilter: number,
  ) {
    this.server = new Run(view);
    this.#tables = tables;
    const add = (selection: Selection, parent?: Part): void => {
      const part = new Part(selection, parent, this.server);
      this.#parts.getOrInsertComputed(selection.table, () => []).push(part);
      for (const included of selection.with) add(included, part);
      for (const link of linksOf(selection.where)) {
        const order = tables.get(link.table)?.orderOf(undefined) ?? [];
        add({ ...link, order, limit: rowsPerHasFilter, one: false, with: [] }, part);
      }
    };
    for (const selection of synced) add(selection);
  }

  noteInsert(table: string, row: Row): void {
    const key = this.#tables.get(table)!.primaryKey.map((field) => row[field]);
    if (!this.#has(this.server.view, table, key)) this.#inserted.add(idOfAll([table, ...key]));
  }

  /** True if a command has inserted a row that the server lacks. A later one may have deleted it. */
  wasInserted(table: string, key: readonly unknown[]): boolean {
    return this.#inserted.has(idOfAll([table, ...key]));
  }

  /** The reference that a link from a table follows, if it follows one. */
  referenceOf(table: string, link: Link): MirrorReference | undefined {
    const { references } = this.#tables.get(table)!;
    const target = [link.table, link.from, link.key];
    return references.find(({ to, fields }) => equalPlain([to, fields, this.#tables.get(to)!.primaryKey], target));
  }

  isWhole(table: string, view: object): boolean {
    return this.reach({ table, fixed: {} }, view) === 'all';
  }

  /** How much of a range the client holds. @param view includes the effects of the commands run so far */
  reach(range: Range, view: object): Reach {
    const isWhole = (table: string): boolean => this.isWhole(table, view);
    const open = (range.conditions ?? []).filter((one) => !linksOf(one).flatMap(tablesOf).every(isWhole));
    if (open.length === 0 && this.#isKnownByKey(range, view)) return 'all';
    let furthest: Row | undefined;
    for (const part of this.#parts.get(range.table) ?? []) {
      const reach = part.reach(range, open);
      if (reach === 'all') return reach;
      if (reach !== undefined && (furthest === undefined || compileOrder(range.order!)(reach, furthest) > 0))
        furthest = reach;
    }
    return furthest;
  }

  /** True if the range is a single known row, or if all its rows refer to a row that a waiting command inserted. */
  #isKnownByKey({ table, fixed }: Range, view: object): boolean {
    const { primaryKey, references } = this.#tables.get(table)!;
    const key = compileKey(primaryKey)(fixed);
    if (key !== undefined && [view, this.server.view].some((one) => this.#has(one, table, key))) return true;
    if (key !== undefined && this.wasInserted(table, key)) return true;
    return references.some(({ to, fields }) =>
      this.wasInserted(
        to,
        fields.map((field) => fixed[field]),
      ),
    );
  }

  #has(view: object, table: string, key: readonly unknown[]): boolean {
    const reader = Reflect.get(view, table) as { has(key: unknown): boolean };
    return reader.has(this.#tables.get(table)!.isKeyBare ? key[0] : key);
  }
}
