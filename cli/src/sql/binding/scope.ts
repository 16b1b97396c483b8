import { fieldsOf, type Shape, type TableSchema } from '../../data/schema.js';
import { refusal, type Place } from '../refusal.js';
import type { Column, Expression, Output, Source } from '../statement.js';
import { expression, resolveShape, typeOfShape } from './types.js';

/** The names that an error lists. */
const LISTED_MAX = 30;

/**
 * The item with a name: the one that is spelled so, or else the one that differs only in letter case.
 *
 * @throws `Failure` if there are several
 */
export function named<A extends { readonly name: string }>(
  items: readonly A[],
  name: string,
  place: Place,
): A | undefined {
  const lower = name.toLowerCase();
  const similar = items.filter((item) => item.name.toLowerCase() === lower);
  const found = similar.length === 1 ? similar[0] : similar.find((item) => item.name === name);
  if (found !== undefined || similar.length === 0) return found;
  throw refusal(place, `${name} is ambiguous: write ${similar.map((item) => item.name).join(' or ')}`);
}

export function listOf(items: readonly { readonly name: string }[]): string {
  const names = [...new Set(items.map(({ name }) => name))];
  return names.slice(0, LISTED_MAX).join(', ') + (names.length > LISTED_MAX ? ', …' : '');
}

/** The names that the expressions of one `select` can use. */
export class Scope {
  readonly sources: Source[] = [];
  /** The columns that were named by `as`. Those of tables come first. */
  aliases: readonly Output[] = [];
  readonly #outer: Scope | undefined;
  /** The columns that `using` has merged into those of earlier tables. Only their full names reach them. */
  readonly #merged: Column[] = [];

  constructor(outer: Scope | undefined) {
    this.#outer = outer;
  }

  add(source: Source): void {
    if (this.sources.some(({ name }) => name === source.name))
      throw refusal(source.place, `two tables are named ${source.name}: give one an alias`);
    this.sources.push(source);
  }

  merge(column: Column): void {
    this.#merged.push(column);
  }

  /** The columns of `*`, or of `table.*`. */
  star(table: string | undefined, place: Place): readonly Column[] {
    if (table === undefined) {
      if (this.sources.length === 0) throw refusal(place, '* needs a table: add FROM');
      return this.sources.flatMap((source) => columnsOf(source, place)).filter((column) => !this.#isMerged(column));
    }
    const source = named(this.sources, table, place);
    if (source === undefined) throw refusal(place, `FROM has no table ${table}: it has ${listOf(this.sources)}`);
    return columnsOf(source, place);
  }

  /** What `column`, `table.column` or `column.field` means, here or in an enclosing query. @throws `Failure` */
  resolve(names: readonly string[], place: Place): Expression {
    const found = this.#qualified(names, place) ?? this.#unqualified(names, place);
    if (found !== undefined) return found;
    const [first] = names;
    if (names.length > 1) throw refusal(place, `FROM has no table ${first}: it has ${listOf(this.sources) || 'none'}`);
    const known = listOf(this.sources.flatMap(({ table }) => fieldsOf(table.row)));
    const isQuoted = place.text[place.index] === '"';
    const advice = isQuoted ? '; text is written in single quotes' : '';
    throw refusal(place, `there is no column ${first}${known === '' ? '' : `: there are ${known}`}${advice}`);
  }

  /** The column of this query's tables that has a name. @throws `Failure` if there are several */
  column(name: string, place: Place): Column | undefined {
    const found = this.sources
      .flatMap((source) => columnOf(source, name, place) ?? [])
      .filter((column) => !this.#isMerged(column));
    if (found.length <= 1) return found[0];
    const choices = found.map(({ source, path }) => `${source.name}.${path[0]}`).join(' or ');
    throw refusal(place, `${name} is ambiguous: write ${choices}`);
  }

  #qualified(names: readonly string[], place: Place): Column | undefined {
    const [table, name, ...fields] = names;
    if (name === undefined) return undefined;
    const source = named(this.sources, table!, place);
    if (source === undefined) return this.#outer && this.#outer.#qualified(names, place);
    const column = columnOf(source, name, place);
    if (column !== undefined) return within(column, fields);
    throw refusal(place, `${source.name} has no column ${name}: it has ${listOf(fieldsOf(source.table.row))}`);
  }

  #unqualified(names: readonly string[], place: Place, seesAliases = true): Expression | undefined {
    const column = this.column(names[0]!, place);
    if (column !== undefined) return within(column, names.slice(1));
    const alias = seesAliases && names.length === 1 ? named(this.aliases, names[0]!, place) : undefined;
    return alias?.expression ?? (this.#outer && this.#outer.#unqualified(names, place, false));
  }

  #isMerged({ source, path }: Column): boolean {
    return this.#merged.some((merged) => merged.source === source && merged.path[0] === path[0]);
  }
}

export function columnOf(source: Source, name: string, place: Place): Column | undefined {
  const field = named(fieldsOf(source.table.row), name, place);
  return field && columnAt(source, [field.name], field.shape, place);
}

function columnsOf(source: Source, place: Place): readonly Column[] {
  return fieldsOf(source.table.row).map(({ name, shape }) => columnAt(source, [name], shape, place));
}

function columnAt(source: Source, path: readonly string[], shape: Shape, place: Place): Column {
  return expression({ kind: 'column', source, path, shape }, typeOfShape(shape, source.table), place) as Column;
}

/** A field within the objects of a column. */
function within(column: Column, names: readonly string[]): Column {
  const { source, place } = column;
  const path = [...column.path];
  let { shape } = column;
  for (const name of names) {
    const field = named(fieldsIn(shape, name, source.table), name, place);
    if (field === undefined) throw refusal(place, `${path.join('.')} has no field ${name}`);
    path.push(field.name);
    ({ shape } = field);
  }
  return columnAt(source, path, shape, place);
}

/** The fields of the objects of a shape. Maps and plain data may have any, so they have the one that is asked for. */
function fieldsIn(given: Shape, name: string, table: TableSchema): readonly { name: string; shape: Shape }[] {
  const shape = resolveShape(given, table);
  if (shape.kind === 'plain') return [{ name, shape }];
  if (shape.kind === 'map') return [{ name, shape: shape.item }];
  if (shape.kind !== 'union') return fieldsOf(shape);
  const shapes = new Map<string, Shape>();
  for (const field of shape.branches.flatMap((branch) => fieldsIn(branch, name, table))) {
    const known = shapes.get(field.name);
    const isSame = known === undefined || JSON.stringify(known) === JSON.stringify(field.shape);
    shapes.set(field.name, isSame ? field.shape : { kind: 'plain' });
  }
  return [...shapes].map(([field, merged]) => ({ name: field, shape: merged }));
}
