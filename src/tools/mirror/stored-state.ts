// The table `memoir_mirrors`, which has one row for each mirror. See src/tools/formats/export-formats.md.

import { MemoirError, show, type Position } from '../../core/facade.js';
import type { Database, Query, Session } from './databases/database.js';
import { quote } from './layout/names.js';

/** A column or table that the mirror has made: its names in the database and in the store. */
export interface Made {
  readonly name: string;
  /** Absent for a column that was emptied because it could not be dropped. */
  readonly source?: string;
  /** Absent for a column. */
  readonly isEvent?: boolean;
  readonly aliases?: readonly string[];
  /** The ids from its trace, if the store has a schema history. */
  readonly ids?: readonly string[] | undefined;
}

export interface MadeTable extends Made {
  readonly isEvent: boolean;
  readonly fields: readonly Made[];
}

/** What the mirrored tables contain. */
export interface State extends Position {
  /** The time of the batch at `offset`. It reveals a log that went back and grew again under the same lineage. */
  readonly at: number | undefined;
  readonly lastErasure: number;
  /** In SQLite, `<lineage>/<lastErasure>` of the last state whose erased values have left the files. */
  readonly purged?: string | undefined;
  /** An erasure after `lastErasure` has reached the kept events before this offset. */
  readonly erasedBefore?: number | undefined;
  /** The tables have the events of the batches from this offset on. */
  readonly floor: number;
  /** A digest of the schema history's traces. It reveals releases that came and went while the mirror was stopped. */
  readonly releases: string;
  /** `MirrorSettings.versions`. Undefined if version 0.4 has written it. */
  readonly versions?: string;
  /** The digest of the layout. */
  readonly digest: string;
  /** The number of full comparisons. It distinguishes a takeover by another process from a database restore. */
  readonly generation: number;
  readonly tables: readonly MadeTable[];
  /** Whether dates with signed years have a sort key in SQLite. A mirror keeps the form that it was made with. */
  readonly sortsDates?: boolean;
  /** The environment of the store that wrote the mirror. */
  readonly environment?: string | undefined;
  /** The lineage of the last stored log that wrote the mirror, apart from copies. */
  readonly original?: string | undefined;
  /** The end of the writer's lease, in ms since 1970. Undefined if version 0.4 has written the state. */
  readonly heldUntil?: number | undefined;
}

interface StoredState extends State {
  readonly format: unknown;
  /** Always `offset`. Part of the format: some of its readers ignore a lease that has another value here. */
  readonly heldAt?: number;
}

const TABLE = 'memoir_mirrors';
const FORMAT = 1;

/** Creates the table if it is missing. */
export async function readState(database: Database, query: Query, name: string): Promise<State | undefined> {
  const table = database.table(TABLE);
  const found = await database.inspect(query, TABLE, TABLE);
  if (found?.hasMark === false) throw foreignTableError(name, TABLE);
  if (found === undefined) {
    await database.prepareSchema(query);
    const columns = 'name text primary key, lineage text not null, position bigint not null, state text not null';
    await query(`create table if not exists ${table} (${columns}, ${markConstraint(TABLE)})`);
  }
  const [row] = await query(`select state from ${table} where name = ${database.parameter(0)}`, [name]);
  if (row === undefined) return undefined;
  const { format, heldAt: _, ...state } = JSON.parse(row['state']!) as StoredState;
  if (format === FORMAT) return state;
  throw new MemoirError('FormatUnknown', `the mirror ${show(name)} has the format ${show(format)}: update memoir`);
}

export async function writeState({ database, query }: Session, name: string, state: State): Promise<void> {
  const lineage = database.types.string.encode(state.lineage as never);
  const values = [name, lineage, state.offset, JSON.stringify({ format: FORMAT, ...state, heldAt: state.offset })];
  const parameters = values.map((_, i) => database.parameter(i)).join();
  await query(
    `insert into ${database.table(TABLE)} (name, lineage, position, state) values (${parameters})
     on conflict (name) do update set lineage = excluded.lineage, position = excluded.position, state = excluded.state`,
    values,
  );
}

/** The constraint that marks a mirror's table. It survives a dump, and a user's table of the same name lacks it. */
export function markConstraint(mark: string): string {
  return `constraint ${quote(mark)} check (1 = 1)`;
}

export function foreignTableError(mirror: string, table: string): MemoirError {
  const message =
    `the mirror ${show(mirror)} needs the table ${show(table)}, but has not made the one that the database has: ` +
    'rename that table, or give the mirror another `prefix` or `schema`';
  return new MemoirError('SchemaIncompatible', message, { reason: 'MirrorFailed', table });
}
