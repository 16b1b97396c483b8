// Reads kept events back from their tables for an erasure, and writes the values that it changes.

import { equalPlain, platform, type AnyBatch, type Meta } from '../../core/facade.js';
import type { RedactEvent } from '../../store/facade.js';
import { DECODERS } from './databases/column-types.js';
import type { Session } from './databases/database.js';
import { EVENT_COLUMNS, type Column, type ColumnKind } from './layout/columns.js';
import type { Row } from './layout/layout.js';
import { quote } from './layout/names.js';
import type { MirrorSettings } from './settings.js';
import type { MadeTable } from './stored-state.js';

const PAGE_ROWS = 500;

/** Applies to the events from the offset `from`, and before `to`. */
interface Redaction {
  readonly from: number;
  readonly to: number;
  readonly redact: RedactEvent;
}

interface EventColumn extends Column {
  /** The event's field. Absent for the columns that the mirror adds. */
  readonly source?: string;
  /** True if the layout does not use the column. A replacement may not fit its type, so it gets null. */
  readonly isLeftover?: boolean;
}

export async function redactEvents(
  session: Session,
  settings: MirrorSettings,
  tables: readonly MadeTable[],
  redaction: Redaction,
): Promise<void> {
  const { database, query, types } = session;
  const kinds = ['string', ...Object.keys(types)] as readonly ColumnKind[];
  for (const table of tables.filter(({ isEvent }) => isEvent)) {
    const found = await database.inspect(query, table.name, settings.mark);
    if (found?.hasMark !== true) continue;
    const used = settings.layout.targets.find(({ name }) => name === table.name)?.fields ?? [];
    const leftovers = table.fields.flatMap(({ name, source }): EventColumn[] => {
      const kind = kinds.find((one) => types[one].sql === found.columns.get(database.fold(name)));
      const isUsed = used.some((field) => field.name === name);
      return isUsed || source === undefined || kind === undefined ? [] : [{ name, source, kind, isLeftover: true }];
    });
    await redactTable(session, table, [...EVENT_COLUMNS, ...used, ...leftovers], redaction);
  }
}

async function redactTable(session: Session, table: MadeTable, columns: EventColumn[], redaction: Redaction) {
  const { database, query, types } = session;
  const name = database.table(table.name);
  const select = `select ${columns.map(selected).join()} from ${name} where _offset < ${redaction.to}`;
  let last = `(${redaction.from}, -1)`;
  for (let count = PAGE_ROWS; count === PAGE_ROWS; await platform.pause()) {
    const page = await query(`${select} and (_offset, _index) > ${last} order by _offset, _index limit ${PAGE_ROWS}`);
    count = page.length;
    for (const row of page.map((cells) => decodedRow(columns, cells))) {
      last = `(${row['_offset'] as number}, ${row['_index'] as number})`;
      const { meta, events } = redaction.redact(batchOf(table.source!, columns, row));
      const { data, stream, position } = events[0]!;
      const added: Row = { ...row, _meta: meta, _stream: stream, _position: position };
      for (const column of columns.filter((one) => Object.hasOwn(row, one.name))) {
        const value = (column.source === undefined ? added[column.name] : data[column.source]) ?? null;
        if (equalPlain(value, row[column.name])) continue;
        const cell = column.isLeftover === true || value === null ? null : types[column.kind].encode(value as never);
        const update = `update ${name} set ${quote(column.name)} = ${database.parameter(0)}`;
        await query(`${update} where (_offset, _index) = ${last}`, [cell]);
      }
    }
  }
}

/** Integers are read as text, since SQLite's drivers round large ones, or refuse them. */
function selected({ name, kind }: Column, i: number): string {
  return `${kind === 'int' || kind === 'bigint' ? `cast(${quote(name)} as text)` : quote(name)} as c${i}`;
}

/** Leaves out the cells that are null. */
function decodedRow(columns: readonly Column[], cells: Row): Row {
  const entries = columns.flatMap(({ name, kind }, i) => {
    const cell = cells[`c${i}`];
    return cell === null ? [] : [[name, DECODERS[kind](cell as never)] as const];
  });
  return Object.fromEntries(entries);
}

function batchOf(type: string, columns: readonly EventColumn[], row: Row): AnyBatch {
  const fields = columns.filter(({ name, source }) => source !== undefined && Object.hasOwn(row, name));
  const data = Object.fromEntries(fields.map(({ name, source }) => [source!, row[name]]));
  const events = [{ type, data, stream: row['_stream'] as string, position: row['_position'] as number }];
  const meta = row['_meta'] as Meta;
  return { offset: row['_offset'] as number, at: Number(row['_at']), id: undefined, meta, changes: [], events };
}
