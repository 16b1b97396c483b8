// A scope has the names that the expressions of one `select` can use.
//
// Callers must:
// - add the tables in the order of `from`, and bind each `on` directly after its table. An `on` then sees only that
//   table and earlier ones, which the order of left joins relies on.
// - set `aliases` after they have bound `from` and the select list, so that only the other clauses see them.
//
// They can rely on this order of resolution:
// 1. `a.b` is the column b of the table a, in the nearest query that has such a table. If that table has no such
//    column, it is an error.
// 2. Otherwise the first name is a column of this query, and further names are fields within it.
// 3. Otherwise a single name is an alias of this query, and resolves to the expression of that output column.
// 4. Otherwise the first name is a column of the nearest enclosing query that has one. Their aliases are not visible.
//
// A name that two tables of one query have is an error, unless `using` has merged the two columns.
import { fieldsOf } from '../../data/schema.js';
import type { Failure } from '../../failure.js';
import { refusal, type Place } from '../refusal.js';
import type { Column, Expression, Output, Source } from '../statement.js';
import { allColumns, findColumn, selectFields } from './columns.js';
import { findByName, listNames } from './names.js';

export class Scope {
  readonly sources: Source[] = [];
  /** The output columns that are named by `as`. */
  aliases: readonly Output[] = [];
  /** The scopes of the enclosing queries, the nearest first. */
  readonly #enclosing: readonly Scope[];
  /** The columns that `using` has merged into those of earlier tables. Only qualified names reach them. */
  readonly #merged: Column[] = [];

  constructor(outer: Scope | undefined) {
    this.#enclosing = outer === undefined ? [] : [outer, ...outer.#enclosing];
  }

  add(source: Source): void {
    if (this.sources.some(({ name }) => name === source.name))
      throw refusal(source.place, `two tables are named ${source.name}: give one an alias`);
    this.sources.push(source);
  }

  /** Hides the right column of a `using` from `*` and from unqualified names. */
  merge(column: Column): void {
    this.#merged.push(column);
  }

  /** The columns of `*`, or of `table.*`. */
  expandStar(table: string | undefined, place: Place): readonly Column[] {
    if (table === undefined) {
      if (this.sources.length === 0) throw refusal(place, '* needs a table: add FROM');
      return this.sources.flatMap((source) => allColumns(source, place)).filter((column) => !this.#isMerged(column));
    }
    const source = findByName(this.sources, table, place);
    if (source === undefined) throw refusal(place, `FROM has no table ${table}: it has ${listNames(this.sources)}`);
    return allColumns(source, place);
  }

  /** What `column`, `table.column` or `column.field` means, here or in an enclosing query. @throws `Failure` */
  resolve(names: readonly string[], place: Place): Expression {
    const found = this.#resolveQualified(names, place) ?? this.#resolveUnqualified(names, place);
    if (found === undefined) throw this.#unknownName(names, place);
    return found;
  }

  /** The column with a name among the tables of this query. @throws `Failure` if there are several */
  ownColumn(name: string, place: Place): Column | undefined {
    const found = this.sources
      .map((source) => findColumn(source, name, place))
      .filter((column) => column !== undefined)
      .filter((column) => !this.#isMerged(column));
    if (found.length <= 1) return found[0];
    const choices = found.map(({ source, path }) => `${source.name}.${path[0]}`).join(' or ');
    throw refusal(place, `${name} is ambiguous: write ${choices}`);
  }

  #resolveQualified([table, name, ...fields]: readonly string[], place: Place): Column | undefined {
    if (name === undefined) return undefined;
    for (const scope of [this, ...this.#enclosing]) {
      const source = findByName(scope.sources, table!, place);
      if (source === undefined) continue;
      const column = findColumn(source, name, place);
      if (column !== undefined) return selectFields(column, fields);
      throw refusal(place, `${source.name} has no column ${name}: it has ${listNames(fieldsOf(source.table.row))}`);
    }
    return undefined;
  }

  #resolveUnqualified([name, ...fields]: readonly string[], place: Place): Expression | undefined {
    const column = this.ownColumn(name!, place);
    if (column !== undefined) return selectFields(column, fields);
    const alias = fields.length === 0 ? findByName(this.aliases, name!, place) : undefined;
    if (alias !== undefined) return alias.expression;
    for (const scope of this.#enclosing) {
      const outerColumn = scope.ownColumn(name!, place);
      if (outerColumn !== undefined) return selectFields(outerColumn, fields);
    }
    return undefined;
  }

  #unknownName(names: readonly string[], place: Place): Failure {
    if (names.length > 1) {
      const tables = this.sources.length === 0 ? 'none' : listNames(this.sources);
      return refusal(place, `FROM has no table ${names[0]}: it has ${tables}`);
    }
    let problem = `there is no column ${names[0]}`;
    const columns = listNames(this.sources.flatMap(({ table }) => fieldsOf(table.row)));
    if (columns !== '') problem += `: there are ${columns}`;
    const isInDoubleQuotes = place.text[place.index] === '"';
    if (isInDoubleQuotes) problem += '; text is written in single quotes';
    return refusal(place, problem);
  }

  #isMerged({ source, path }: Column): boolean {
    return this.#merged.some((merged) => merged.source === source && merged.path[0] === path[0]);
  }
}
