// Gives the database the tables and columns of a layout.
//
// Invariants:
// - Only tables with the mirror's mark are changed.
// - Tables are altered in place and never dropped, so users' views, indexes and grants stay.
// - What is no longer mirrored has no values, because later erasures would not reach them.

import { MemoirError } from '../entries/index.js';
import { platform, show } from '../entries/internal.js';
import { attempt, type Database, type Relation, type Session } from './databases/database.js';
import type { Column } from './layout/columns.js';
import type { Target } from './layout/layout.js';
import { quote, substitute } from './layout/names.js';
import { hasDroppedValues, isFormer, isReplaced, originOf } from './origins.js';
import type { MirrorSettings } from './settings.js';
import { foreignTableError, markConstraint, type Made, type MadeTable } from './stored-state.js';

export function columnDefinition(database: Database, { name, kind }: Column): string {
  return `${quote(name)} ${database.types[kind].sql}`;
}

export class TableChanges {
  /** To report once the transaction has committed. */
  readonly warnings: MemoirError[] = [];
  readonly #session: Session;
  readonly #settings: MirrorSettings;

  constructor(session: Session, settings: MirrorSettings) {
    this.#session = session;
    this.#settings = settings;
  }

  /** False if somebody has dropped or replaced a table or a column. */
  async isIntact(): Promise<boolean> {
    const { database, layout } = this.#settings;
    for (const { name, columns } of layout.targets) {
      const found = await this.#inspect(name);
      if (found?.hasMark !== true) return false;
      if (columns.some((column) => !found.columns.has(database.fold(column.name)))) return false;
    }
    return true;
  }

  /** Finds the tables of a mirror that has no stored state, and empties them: nothing says what they contain. */
  async reclaim(): Promise<MadeTable[]> {
    const { database, query } = this.#session;
    const { layout, mark, prefix } = this.#settings;
    const tables: MadeTable[] = [];
    for (const name of await database.markedTables(query, mark)) {
      await query(`delete from ${database.table(name)}`);
      const { columns } = (await this.#inspect(name))!;
      const source = name.startsWith(prefix) ? name.slice(prefix.length) : name;
      const target = layout.targets.find((one) => isFormer({ name, source }, one));
      // Other columns may be the user's.
      const aliases = new Set(target?.fields.flatMap((field) => field.aliases));
      const fields = [...aliases].map((alias) => ({ name: alias, source: alias }));
      tables.push({ name, source, isEvent: columns.has('_offset'), fields });
    }
    return tables;
  }

  /** Returns the tables that the mirror has afterwards. */
  async apply(before: readonly MadeTable[]): Promise<MadeTable[]> {
    const { database, query } = this.#session;
    const { targets } = this.#settings.layout;
    const owned = new Map<string, MadeTable>();
    for (const made of before) {
      if ((await this.#inspect(made.name))?.hasMark === true) owned.set(database.fold(made.name), made);
    }
    const unused = new Set(this.#without([...owned.values()], targets));

    const after: MadeTable[] = [];
    for (const target of targets) {
      const { name, isEvent } = target;
      const origin = originOf(target, this.#settings.trace(target));
      const found = await this.#inspect(name);
      if (found?.hasMark === false) throw foreignTableError(this.#settings.name, name);
      const made =
        found === undefined ? await this.#renameOrCreate(target, origin, unused) : owned.get(database.fold(name));
      if (made !== undefined && (made.isEvent !== isEvent || isReplaced(made, origin)))
        await query(`delete from ${database.table(name)}`);
      after.push({ ...origin, isEvent, fields: await this.#changeColumns(target, made?.fields ?? []) });
    }
    for (const { name } of unused) await query(`delete from ${database.table(name)}`);
    return [...after, ...unused];
  }

  /** Returns the table that it has renamed, and takes it out of `unused`. */
  async #renameOrCreate(target: Target, origin: Made, unused: Set<MadeTable>): Promise<MadeTable | undefined> {
    const { database, query } = this.#session;
    const former = [...unused].find((made) => made.isEvent === target.isEvent && isFormer(made, origin));
    if (former !== undefined) {
      await query(`alter table ${database.table(former.name)} rename to ${quote(target.name)}`);
      unused.delete(former);
      return former;
    }
    const parts = [
      ...target.columns.map((column) => columnDefinition(database, column)),
      // PostgreSQL would name the index `users_pkey`, which another table may need.
      `constraint memoir_key_${platform.lineage()} primary key (_key)`,
      markConstraint(this.#settings.mark),
    ];
    await query(`create table ${database.table(target.name)} (${parts.join(', ')})`);
    return undefined;
  }

  async #changeColumns(target: Target, before: readonly Made[]): Promise<Made[]> {
    const { database, query } = this.#session;
    const table = database.table(target.name);
    const types = new Map((await this.#inspect(target.name))!.columns);
    const typeOf = ({ name }: Made): string | undefined => types.get(database.fold(name));
    const unused = new Set(this.#without(before, target.fields).filter((made) => typeOf(made) !== undefined));

    const fields = target.fields.map((field) => originOf(field, this.#settings.trace(target, field.source)));
    // The comparison does not reach the events that only the mirror has.
    for (const made of target.isEvent ? before : []) {
      const field = fields.find(({ name }) => name === made.name) ?? fields.find((one) => isFormer(made, one));
      if (field !== undefined && typeOf(made) !== undefined && hasDroppedValues(made, field))
        await query(`update ${table} set ${quote(made.name)} = null`);
    }
    for (const field of fields.filter((one) => typeOf(one) === undefined)) {
      const former = [...unused].find((made) => isFormer(made, field));
      if (former === undefined) continue;
      await query(`alter table ${table} rename column ${quote(former.name)} to ${quote(field.name)}`);
      types.set(database.fold(field.name), typeOf(former)!);
      unused.delete(former);
    }
    for (const column of target.columns) {
      const from = typeOf(column);
      const to = database.types[column.kind].sql;
      if (from === to) continue;
      if (from !== undefined) {
        if (await database.changeType(query, { table, column: quote(column.name), from, to })) continue;
        const aside = substitute(column.name, platform.lineage());
        await query(`alter table ${table} rename column ${quote(column.name)} to ${quote(aside)}`);
        unused.add({ name: aside, source: column.name });
      }
      await query(`alter table ${table} add column ${columnDefinition(database, column)}`);
    }
    const left = await this.#removeColumns(target, unused);
    return [...fields, ...left];
  }

  /** Returns those that it could only empty. */
  async #removeColumns(target: Target, columns: Iterable<Made>): Promise<Made[]> {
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
  async #dropColumn({ name: table }: Target, { name, source }: Made): Promise<boolean> {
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

  #without<A extends Made>(all: readonly A[], wanted: readonly Made[]): A[] {
    const { database } = this.#session;
    const names = new Set(wanted.map(({ name }) => database.fold(name)));
    return all.filter(({ name }) => !names.has(database.fold(name)));
  }

  #inspect(name: string): Promise<Relation | undefined> {
    const { database, query } = this.#session;
    return database.inspect(query, name, this.#settings.mark);
  }
}
