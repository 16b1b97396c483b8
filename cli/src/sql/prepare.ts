// The entry of this folder. A statement passes through three stages:
//
//   syntax/     parses the text into PostgreSQL's syntax tree, and keeps its tokens
//   binding/    resolves names and checks types against the schema; the result is a `Select` of statement.ts
//   execution/  plans that `Select` for a view, and compiles it to functions that produce its rows
//
// `prepare` runs the first two, which need no data. Each call of `rows` binds the statement again, with the types that
// the view has in columns of plain data, and runs the third.
// Importing this file compiles the parser, so import it only when there is a statement to run.
import { Run } from 'memoir/internal';

import { fieldsOf, type TableSchema } from '../data/schema.js';
import { bind } from './binding/select.js';
import { Budget } from './execution/budget.js';
import type { Execution } from './execution/execution.js';
import { compileSelect } from './execution/select.js';
import { withStoredTypes } from './execution/stored-types.js';
import { refusal } from './refusal.js';
import { isSameExpression, type Output, type Source, type Value } from './statement.js';
import { parse } from './syntax/parse.js';

export interface Prepared {
  /** The output columns. No two have the same name. */
  readonly columns: readonly Output[];
  /** The names of the columns that are keys of `group by`. */
  readonly groupColumns: readonly string[];
  /** The names of the tables that it reads. */
  readonly tables: readonly string[];
  /**
   * The rows of the result in a view, which must stay open while they are read.
   *
   * @param maxSteps replaces the default limit of work
   * @throws `Failure`, also while the rows are read
   */
  rows(view: object, maxSteps?: number): Iterable<readonly Value[]>;
}

/**
 * Parses a `select`, and checks it against the tables.
 *
 * @param reserved names that no output column gets, since the caller adds such columns
 * @throws `Failure`, with the place in the text
 */
export async function prepare(
  text: string,
  tables: readonly TableSchema[],
  reserved: readonly string[] = [],
): Promise<Prepared> {
  const syntax = await parse(text);
  const checked = bind(syntax, tables);
  const columns = withDistinctNames(checked.select.outputs, reserved);
  const isGroup = ({ expression }: Output) => checked.select.groupBy?.some((key) => isSameExpression(key, expression));
  return {
    columns,
    groupColumns: columns.filter(isGroup).map(({ name }) => name),
    tables: checked.sources.map(({ table }) => table.name),
    rows(view, maxSteps) {
      // Finding the types has a budget of its own: `maxSteps` limits the work that the statement asks for.
      const typing = startExecution(view, checked.sources, undefined);
      const typed = tables.map((table) => withStoredTypes(table, typing));
      const { select, sources } = bind(syntax, typed);
      const runSelect = compileSelect(select, startExecution(view, sources, maxSteps));
      return runSelect();
    },
  };
}

function startExecution(view: object, sources: readonly Source[], maxSteps: number | undefined): Execution {
  const sizes = sources.map((source) => tableSize(view, source));
  const sizeOf = ({ slot }: Source): number => sizes[slot]!;
  let rows = 0;
  let fields = 0;
  for (const source of sources) {
    rows += sizeOf(source);
    fields += sizeOf(source) * fieldsOf(source.table.row).length;
  }
  const budget = new Budget({ rows, fields }, maxSteps);
  return { view, run: new Run(view), budget, currentRows: [], sizeOf, compileSubquery: compileSelect };
}

/** @throws `Failure` if the view has no such table */
function tableSize(view: object, { table, place }: Source): number {
  const reader = (view as Readonly<Record<string, { readonly size: number } | undefined>>)[table.name];
  if (reader === undefined) throw refusal(place, `the definitions have no table ${table.name}`);
  return reader.size;
}

/** Renames the second `name` to `name:1`, as SQLite does in a view, so that an object can have both. */
function withDistinctNames(outputs: readonly Output[], reserved: readonly string[]): readonly Output[] {
  const written = new Set(outputs.map(({ name }) => name));
  const assigned = new Set(reserved);
  const numbered = (name: string): string => {
    for (let suffix = 1; ; suffix++) {
      const candidate = `${name}:${suffix}`;
      if (!assigned.has(candidate) && !written.has(candidate)) return candidate;
    }
  };
  return outputs.map((output) => {
    const name = assigned.has(output.name) ? numbered(output.name) : output.name;
    assigned.add(name);
    return { ...output, name };
  });
}
