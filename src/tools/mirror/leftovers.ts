// Empties the tables and removes the columns that the layout does not use. Kept events stay whole.

import { MemoirError, show } from '../../core/facade.js';
import { attempt, type Session } from './databases/database.js';
import type { KeptEvents } from './kept-events.js';
import type { Layout } from './layout/layout.js';
import { quote } from './layout/names.js';
import type { Made, MadeTable } from './stored-state.js';

export class Leftovers {
  /** The warnings to report once the transaction has committed. */
  readonly warnings: MemoirError[] = [];
  readonly #session: Session;
  readonly #layout: Layout;
  readonly #kept: KeptEvents;

  constructor(session: Session, layout: Layout, kept: KeptEvents) {
    this.#session = session;
    this.#layout = layout;
    this.#kept = kept;
  }

  /** Returns the table as it is afterwards. */
  async prune(table: MadeTable): Promise<MadeTable> {
    const { database, query } = this.#session;
    const target = this.#layout.targets.find(({ name }) => name === table.name);
    if (target === undefined) {
      await query(`delete from ${database.table(table.name)} where ${this.#kept.replaceable(table)}`);
      return table;
    }
    const used = table.fields.filter((field) => target.fields.some(({ name }) => name === field.name));
    const others = table.fields.filter((field) => !used.includes(field));
    if (await this.#kept.areIn(table)) {
      for (const { name } of others)
        await query(
          `update ${database.table(table.name)} set ${quote(name)} = null where ${this.#kept.replaceable(table)}`,
        );
      return table;
    }
    return { ...table, fields: [...used, ...(await this.#removeColumns(table, others))] };
  }

  /** Removes columns, and returns those that could only be emptied. */
  async #removeColumns(target: Made, columns: Iterable<Made>): Promise<Made[]> {
    const { database, query } = this.#session;
    const table = database.table(target.name);
    const left: Made[] = [];
    for (const { name, source } of columns) {
      if (await this.#dropColumn(target, { name, source: source ?? name })) continue;
      left.push({ name });
      if (source === undefined) continue;
      await query(`update ${table} set ${quote(name)} = null`);
      const message =
        `the field ${show(source)} of the mirrored table ${show(target.name)} is gone or has another type, but a ` +
        `view or an index uses its column. The column stays as ${show(name)}, without values: define them again`;
      this.warnings.push(new MemoirError('SchemaIncompatible', message, { table: target.name }));
    }
    return left;
  }

  /** False if the database refuses. PostgreSQL also drops the indexes that use the column (manual, "ALTER TABLE"). */
  async #dropColumn({ name: table }: Made, { name, source }: Made): Promise<boolean> {
    const { database, query } = this.#session;
    const before = await database.indexes(query, table);
    if (!(await attempt(query, `alter table ${database.table(table)} drop column ${quote(name)}`))) return false;
    const after = await database.indexes(query, table);
    for (const index of before.filter((one) => !after.includes(one))) {
      const message =
        `the field ${show(source)} of the mirrored table ${show(table)} is gone or has another type, and the index ` +
        `${show(index)} was dropped with its column: define it again`;
      this.warnings.push(new MemoirError('SchemaIncompatible', message, { table }));
    }
    return true;
  }
}
