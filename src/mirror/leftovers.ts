// Keeps or removes the values of tables and columns that the layout does not use.
//
// Rows can be written again, so theirs go. Events may be only in the mirror, so theirs stay until the store deletes
// data: by a drop, an erasure or a restore.

import { MemoirError } from '../entries/index.js';
import { show } from '../entries/internal.js';
import { attempt, type Session } from './databases/database.js';
import { quote } from './layout/names.js';
import { idOf } from './origins.js';
import type { MirrorSettings } from './settings.js';
import type { Made, MadeTable } from './stored-state.js';

export async function hasValues({ database, query }: Session, table: string, column: string): Promise<boolean> {
  const rows = await query(`select '' from ${database.table(table)} where ${quote(column)} is not null limit 1`);
  return rows.length > 0;
}

export class Leftovers {
  /** To report once the transaction has committed. */
  readonly warnings: MemoirError[] = [];
  readonly #session: Session;
  readonly #settings: MirrorSettings;
  readonly #setAside: ReadonlySet<string>;

  /** @param setAside the names that this transaction has given to what was in the way */
  constructor(session: Session, settings: MirrorSettings, setAside: ReadonlySet<string>) {
    this.#session = session;
    this.#settings = settings;
    this.#setAside = setAside;
  }

  /** Returns the table as it is afterwards. @param keepsEvents false after an erasure or a restore */
  async prune(table: MadeTable, keepsEvents: boolean): Promise<MadeTable> {
    const { database, query } = this.#session;
    const { layout, traceEvent } = this.#settings;
    const target = layout.targets.find(({ name }) => name === table.name);
    const keepsValues = keepsEvents && table.isEvent && traceEvent(idOf(table))?.isDropped !== true;
    if (target === undefined && !keepsValues) {
      await query(`delete from ${database.table(table.name)}`);
      return table;
    }
    this.#reportIfSetAside(table, table);

    const kept: Made[] = [];
    for (const field of table.fields) {
      const isUsed = target?.fields.some(({ name }) => name === field.name) ?? false;
      if (isUsed || (keepsValues && (await this.#keepsColumn(table, field, target !== undefined)))) kept.push(field);
    }
    for (const field of kept) this.#reportIfSetAside(table, field);
    const others = table.fields.filter((field) => !kept.includes(field));
    return { ...table, fields: [...kept, ...(await this.#removeColumns(table, others))] };
  }

  async #keepsColumn(table: Made, field: Made, isTableUsed: boolean): Promise<boolean> {
    const drops = this.#settings.traceEvent(idOf(table), idOf(field))?.drops ?? 0;
    if (drops > (field.drops ?? 0)) return false;
    return !isTableUsed || hasValues(this.#session, table.name, field.name);
  }

  #reportIfSetAside({ name: table }: Made, { name, source }: Made): void {
    if (!this.#setAside.has(name)) return;
    const message =
      `${show(source)} has another type or meaning, so the mirror keeps its values in older events as ${show(name)}. ` +
      'Views and indexes have followed them: define them again';
    this.warnings.push(new MemoirError('SchemaIncompatible', message, { table }));
  }

  /** Returns those that it could only empty. */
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
