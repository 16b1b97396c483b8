import type { ValueTranslation } from '../../protocol/value-translation.js';
import {
  renameCursor,
  type Column,
  type Condition,
  type GroupKey,
  type Included,
  type Link,
  type OrderTerm,
  type Selection,
  type Source,
} from '../../../query/facade.js';
import type { Row } from '../access/policy.js';
import type { Rights } from '../access/rights.js';
import type { ClientTables } from './client-tables.js';
import type { TableTranslation } from './table-translation.js';

type Path = Column['path'];

/** Translates a query to the names of the server, and its result back. The access rules apply in between. */
export class QueryTranslation {
  /** The selection, in the server's names. */
  readonly selection: Selection;
  readonly #asked: Selection;
  readonly #tables: ClientTables;

  /** @throws `ProblemError` if the query needs something that the server lacks */
  constructor(asked: Selection, tables: ClientTables) {
    this.#asked = asked;
    this.#tables = tables;
    this.selection = this.#translateSelection(asked);
  }

  /** Translates the rows of a part of the client's query, without their hidden fields and related rows. */
  rowTranslator(asked: Selection, rights: Rights): (row: Row) => Row {
    if (asked.group !== undefined) return this.#groupChecker(asked);
    return this.#tables.get(asked.table).translator(rights, asked.select);
  }

  translateCursor(cursor: string): string {
    return renameCursor(cursor, this.selection, this.#asked);
  }

  #translateSelection<S extends Selection>(asked: S): S {
    const table = this.#tables.get(asked.table);
    const { group, order, select } = asked;
    const column = (one: Column, by?: GroupKey['by']): Column => this.#translateColumn(table, one, by).column;
    const term = (one: OrderTerm): OrderTerm =>
      one.column ? { ...one, column: column(one.column) } : { ...one, path: sortable(table, one.path).path };
    return {
      ...this.#translateSource(asked),
      select: select && fieldNames(table, select),
      // The order of groups, and `having`, use the names that the query gives.
      order: group === undefined ? order.map(term) : order,
      group: group && {
        keys: group.keys.map((key) => ({ ...key, column: column(key.column, key.by) })),
        measures: group.measures.map((one) => (one.column ? { ...one, column: column(one.column) } : one)),
        having: group.having,
      },
      with: asked.with.map((one, i): Included => {
        return { ...this.#translateSelection(one), from: fieldNames(table, one.from), name: includedName(i) };
      }),
    };
  }

  #translateSource<S extends Source>(source: S): S {
    const table = this.#tables.get(source.table);
    const where = this.#translateCondition(table, table.values, source.where);
    return { ...source, table: table.served.name, key: fieldNames(table, source.key), where };
  }

  #translateLink<L extends Link>(parent: TableTranslation, link: L): L {
    return { ...this.#translateSource(link), from: fieldNames(parent, link.from) };
  }

  /** @param values the translation at the root of the condition's paths */
  #translateCondition(table: TableTranslation, values: ValueTranslation, where: Condition): Condition {
    switch (where.kind) {
      case 'and':
      case 'or':
        return { ...where, of: where.of.map((inner) => this.#translateCondition(table, values, inner)) };
      case 'not':
        return { ...where, of: this.#translateCondition(table, values, where.of) };
      case 'has':
        return { ...where, link: this.#translateLink(table, where.link) };
      case 'some': {
        const { path, values: lists } = values.follow(where.path);
        return { ...where, path, where: this.#translateCondition(table, lists.element(), where.where) };
      }
      case 'custom':
        return where;
      default:
        return { ...where, path: values.follow(where.path).path };
    }
  }

  #translateColumn(from: TableTranslation, column: Column, by?: GroupKey['by']) {
    let table = from;
    const via = column.via.map((link) => {
      const translated = this.#translateLink(table, link);
      table = this.#tables.get(link.table);
      const order = link.order?.map((term) => ({ ...term, path: table.values.follow(term.path).path }));
      return { ...translated, ...(order && { order }) };
    });
    if (column.isCount) return { column: { ...column, via }, values: table.values };
    const found = table.values.follow(column.path);
    const values = by === 'each' ? found.values.element() : found.values;
    values.checkTypes();
    return { column: { ...column, via, path: found.path }, values };
  }

  /** Checks that group rows have only values which the client's types allow. Their names need no translation. */
  #groupChecker({ table, group }: Selection): (row: Row) => Row {
    const extremes = group!.measures.filter(({ kind }) => kind === 'min' || kind === 'max');
    // A period is a Date, whatever type its field has.
    const keys = group!.keys.filter(({ by }) => by === undefined || by === 'each');
    const checks = [...keys, ...extremes].map(({ name, column, by }: Partial<GroupKey> & { readonly name: string }) => {
      return { name, values: this.#translateColumn(this.#tables.get(table), column!, by).values };
    });
    return (row) => {
      for (const { name, values } of checks) if (row[name] !== null) values.translate(row[name]);
      return row;
    };
  }
}

/** A collision-free field name for related rows. The client's own name could clash with a field on the server. */
function includedName(index: number): string {
  return `\0${index}`;
}

function fieldNames({ values }: TableTranslation, names: readonly string[]): readonly string[] {
  return names.map((name) => values.follow([name]).path[0]!);
}

/** Follows a path by which a query orders. */
function sortable({ values }: TableTranslation, path: Path): ReturnType<ValueTranslation['follow']> {
  const found = values.follow(path);
  found.values.checkTypes();
  return found;
}
