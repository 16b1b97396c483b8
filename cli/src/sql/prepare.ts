// The entry of this folder. Importing it compiles the parser, so import it only when there is a statement to run.
import { Run } from 'memoir/internal';

import { fieldsOf, type TableSchema } from '../data/schema.js';
import { EXIT, Failure } from '../failure.js';
import { bind } from './binding/select.js';
import { Budget } from './execution/budget.js';
import { compileSelect } from './execution/select.js';
import { refusal } from './refusal.js';
import type { Output, Source, Value } from './statement.js';
import { parse } from './syntax/parse.js';

export interface Prepared {
  /** Their names differ from each other. */
  readonly columns: readonly Output[];
  /**
   * The rows of the result in a view, which must stay open while they are read.
   *
   * @param maxSteps replaces the usual limit of work
   * @throws `Failure`, also while the rows are read
   */
  rows(view: object, maxSteps?: number): Iterable<readonly Value[]>;
}

/** Parses a `select`, and checks it against the tables. @throws `Failure`, with the place in the text */
export async function prepare(text: string, tables: readonly TableSchema[]): Promise<Prepared> {
  const { select, sources } = bind(await parse(text), tables);
  return {
    columns: withDistinctNames(select.outputs),
    rows(view, maxSteps) {
      const sizes = sources.map((source) => sizeIn(view, source));
      const sizeOf = ({ slot }: Source): number => sizes[slot]!;
      const rows = sizes.reduce((sum, size) => sum + size, 0);
      const fields = sources.reduce((sum, source) => sum + sizeOf(source) * fieldsOf(source.table.row).length, 0);
      const budget = new Budget(rows, fields, maxSteps);
      const run = new Run(view);
      return compileSelect(select, { view, run, budget, rows: [], sizeOf, compileSubquery: compileSelect })();
    },
  };
}

function sizeIn(view: object, { table, place }: Source): number {
  const reader = (view as Readonly<Record<string, { readonly size: number } | undefined>>)[table.name];
  if (reader === undefined) throw refusal(place, `the definitions have no table ${table.name}`);
  // With `--definitions`, the view is from the program's own copy of memoir. The planner needs this member.
  if (!('statistics' in reader))
    throw new Failure(EXIT.usage, "the program's version of memoir is too old for SQL: leave out --definitions");
  return reader.size;
}

/** Renames the second `name` to `name:1`, as SQLite does in a view, so that an object can have both. */
function withDistinctNames(outputs: readonly Output[]): readonly Output[] {
  const given = new Set(outputs.map(({ name }) => name));
  const taken = new Set<string>();
  return outputs.map((output) => {
    let { name } = output;
    for (let n = 1; taken.has(name) || (n > 1 && given.has(name)); n++) name = `${output.name}:${n}`;
    taken.add(name);
    return { ...output, name };
  });
}
