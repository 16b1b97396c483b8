// Gives the database the tables and columns of a layout.
//
// Invariants:
// - Only tables with the mirror's mark are changed.
// - Tables are altered in place and never dropped, so users' views, indexes and grants stay.
// - A comparison follows and writes all values, so only those of kept events have to be preserved.

import { platform } from '../../core/facade.js';
import type { Database, Relation, Session } from './databases/database.js';
import type { KeptEvents } from './kept-events.js';
import type { Column } from './layout/columns.js';
import type { Target } from './layout/layout.js';
import { quote, substitute } from './layout/names.js';
import { isFormer, originOf, pair } from './origins.js';
import type { MirrorSettings } from './settings.js';
import { foreignTableError, markConstraint, type Made, type MadeTable } from './stored-state.js';

type Rename = (from: string, to: string) => Promise<unknown>;

export function columnDefinition(database: Database, { name, kind }: Column): string {
  return `${quote(name)} ${database.types[kind].sql}`;
}

export class TableChanges {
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
  async reclaim(kept: KeptEvents): Promise<MadeTable[]> {
    const { database, query } = this.#session;
    const { layout, mark, prefix } = this.#settings;
    const tables: MadeTable[] = [];
    for (const name of await database.markedTables(query, mark)) {
      const { columns } = (await this.#inspect(name))!;
      const isEvent = columns.has('_offset');
      await query(`delete from ${database.table(name)} where ${kept.replaceable({ isEvent })}`);
      const source = name.startsWith(prefix) ? name.slice(prefix.length) : name;
      const target = layout.targets.find((one) => isFormer({ name, source }, one));
      // Claim only the columns with a field's former name: others may be the user's.
      const aliases = new Set(target?.fields.flatMap((field) => field.aliases));
      const fields = [...aliases].map((alias) => ({ name: alias, source: alias }));
      tables.push({ name, source, isEvent, fields });
    }
    return tables;
  }

  /** Returns the tables that the mirror has afterwards, with the tables and columns that it does not use. */
  async apply(before: readonly MadeTable[], kept: KeptEvents): Promise<MadeTable[]> {
    const { database, query } = this.#session;
    const { layout, trace } = this.#settings;
    const wanted = layout.targets.map((target) => ({
      ...originOf(target, trace(target)),
      isEvent: target.isEvent,
      fields: [],
    }));
    const owned: MadeTable[] = [];
    for (const made of [...before, ...this.#without(wanted, before)]) {
      const found = await this.#inspect(made.name);
      if (found?.hasMark === true) owned.push({ ...made, fields: this.#existing(made.fields, found) });
      else if (found !== undefined && wanted.some((one) => this.#hasSameName(made, one)))
        throw foreignTableError(this.#settings.name, made.name);
    }
    const { pairs, unused } = await this.#rename(owned, wanted, (from, to) =>
      query(`alter table ${database.table(from)} rename to ${quote(to)}`),
    );

    const after: MadeTable[] = [];
    for (const [i, target] of layout.targets.entries()) {
      const origin = wanted[i]!;
      const made = pairs.get(origin);
      if (made === undefined) await this.#create(target);
      after.push({ ...origin, fields: await this.#changeColumns(target, made?.fields ?? [], kept) });
    }
    return [...after, ...unused];
  }

  async #create(target: Target): Promise<void> {
    const { database, query } = this.#session;
    const parts = [
      ...target.columns.map((column) => columnDefinition(database, column)),
      // Name the constraint explicitly: PostgreSQL's default, such as `users_pkey`, may clash with another table.
      `constraint memoir_key_${platform.lineage()} primary key (_key)`,
      // The index of this constraint finds the events that the log has dropped.
      ...(target.isEvent ? [`constraint memoir_order_${platform.lineage()} unique (_offset, _index)`] : []),
      markConstraint(this.#settings.mark),
    ];
    await query(`create table ${database.table(target.name)} (${parts.join(', ')})`);
  }

  async #changeColumns(target: Target, before: readonly Made[], kept: KeptEvents): Promise<Made[]> {
    const { database, query } = this.#session;
    const table = database.table(target.name);
    const rename: Rename = (from, to) => query(`alter table ${table} rename column ${quote(from)} to ${quote(to)}`);
    const fields = target.fields.map((field) => originOf(field, this.#settings.trace(target, field.source)));
    const unrecorded = this.#existing(this.#without(fields, before), (await this.#inspect(target.name))!);
    const { unused } = await this.#rename([...before, ...unrecorded], fields, rename);

    const { columns: types } = (await this.#inspect(target.name))!;
    for (const column of target.columns) {
      const { name } = column;
      const from = types.get(database.fold(name));
      const to = database.types[column.kind].sql;
      if (from === to) continue;
      if (from !== undefined) {
        const change = { table, column: quote(name), from, to };
        if (!(await kept.areIn(target)) && (await database.changeType(query, change))) continue;
        const field = fields.find((one) => one.name === name) ?? { name, source: name };
        unused.push(await this.#moveAside(field, rename));
      }
      await query(`alter table ${table} add column ${columnDefinition(database, column)}`);
    }
    return [...fields, ...unused];
  }

  /** Renames tables or columns. First moves aside those whose names are wanted by others. */
  async #rename<A extends Made>(
    before: readonly A[],
    wanted: readonly Made[],
    rename: Rename,
  ): Promise<{ pairs: Map<Made, A>; unused: A[] }> {
    const pairs = pair(before, wanted, this.#hasSameName);
    const remaining = new Map<A, A>();
    for (const made of before) {
      const isInTheWay = wanted.some((one) => this.#hasSameName(made, one) && pairs.get(one) !== made);
      remaining.set(made, isInTheWay ? await this.#moveAside(made, rename) : made);
    }
    for (const [one, made] of pairs) {
      if (!this.#hasSameName(made, one)) await rename(remaining.get(made)!.name, one.name);
      remaining.delete(made);
    }
    return { pairs, unused: [...remaining.values()] };
  }

  async #moveAside<A extends Made>(made: A, rename: Rename): Promise<A> {
    const name = substitute(made.name, platform.lineage());
    await rename(made.name, name);
    return { ...made, name };
  }

  readonly #hasSameName = (one: Made, other: Made): boolean => {
    const { database } = this.#session;
    return database.fold(one.name) === database.fold(other.name);
  };

  #existing(fields: readonly Made[], { columns }: Relation): Made[] {
    return fields.filter(({ name }) => columns.has(this.#session.database.fold(name)));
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
