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

interface EventColumn extends Column {
  /** The event's field. Absent for the columns that the mirror adds. */
  readonly source?: string;
  /** True if the layout does not use the column. A replacement may not fit its type, so it gets null. */
  readonly isLeftover?: boolean;
}

/** Redacts the events from the offset `from`, and before `to`. */
export async function redactEvents(
  session: Session,
  settings: MirrorSettings,
  tables: readonly MadeTable[],
  { from, to, redact }: { readonly from: number; readonly to: number; readonly redact: RedactEvent },
): Promise<void> {
  for (const table of tables.filter(({ isEvent }) => isEvent)) {
    const columns = await columnsOf(session, settings, table);
    if (columns === undefined) continue;
    for await (const row of readRows(session, table, columns, from, to)) {
      const batch = batchOf(table, columns, row);
      const redacted = redact(batch);
      if (redacted !== batch) await writeChanges(session, table, columns, row, redacted);
    }
  }
}

/** Undefined if the table was dropped. */
async function columnsOf({ database, query, types }: Session, { layout, mark }: MirrorSettings, table: MadeTable) {
  const found = await database.inspect(query, table.name, mark);
  if (found?.hasMark !== true) return undefined;
  const used = layout.targets.find(({ name }) => name === table.name)?.fields ?? [];
  const kinds = ['string', ...Object.keys(types)] as readonly ColumnKind[];
  const leftovers = table.fields.flatMap(({ name, source }): EventColumn[] => {
    const kind = kinds.find((one) => types[one].sql === found.columns.get(database.fold(name)));
    const isUsed = used.some((field) => field.name === name);
    return isUsed || source === undefined || kind === undefined ? [] : [{ name, source, kind, isLeftover: true }];
  });
  return [...EVENT_COLUMNS, ...used, ...leftovers] as readonly EventColumn[];
}

/** Yields rows without their null cells. */
async function* readRows({ database, query }: Session, table: MadeTable, columns: readonly Column[], from: number, to: number): AsyncGenerator<Row> {
  // SQLite's drivers round large integers, or refuse them.
  const cells = columns.map(({ name, kind }, i) => `${kind === 'int' || kind === 'bigint' ? `cast(${quote(name)} as text)` : quote(name)} as c${i}`);
  for (let last: readonly unknown[] = [from, -1], isFull = true; isFull;) {
    const range = `(_offset, _index) > (${last.join()}) and _offset < ${to}`;
    const order = `order by t._offset, t._index limit ${PAGE_ROWS}`;
    const page = await query(`select ${cells.join()} from ${database.table(table.name)} t where ${range} ${order}`);
    for (const found of page) {
      const values = columns.map(({ name, kind }, i) => [name, kind, found[`c${i}`] ?? null] as const);
      const row = Object.fromEntries(values.flatMap(([name, kind, cell]) => (cell === null ? [] : [[name, DECODERS[kind](cell as never)]])));
      last = [row['_offset'], row['_index']];
      yield row;
    }
    isFull = page.length === PAGE_ROWS;
    await platform.pause();
  }
}

function batchOf(table: MadeTable, columns: readonly EventColumn[], row: Row): AnyBatch {
  const fields = columns.filter(({ name, source }) => source !== undefined && Object.hasOwn(row, name));
  const data = Object.fromEntries(fields.map(({ name, source }) => [source!, row[name]]));
  const event = { type: table.source!, data, stream: row['_stream'] as string, position: row['_position'] as number };
  const at = Number(row['_at']);
  return { offset: row['_offset'] as number, at, id: undefined, meta: row['_meta'] as Meta, changes: [], events: [event] };
}

async function writeChanges({ database, query, types }: Session, table: MadeTable, columns: readonly EventColumn[], row: Row, { meta, events }: AnyBatch): Promise<void> {
  const { data, stream, position } = events[0]!;
  const added: Row = { ...row, _meta: meta, _stream: stream, _position: position };
  const where = `_offset = ${Number(row['_offset'])} and _index = ${Number(row['_index'])}`;
  for (const { name, kind, source, isLeftover } of columns) {
    const value = source === undefined ? added[name] : data[source];
    if (!Object.hasOwn(row, name) || equalPlain(value, row[name])) continue;
    const cell = isLeftover === true || value === undefined || value === null ? null : types[kind].encode(value as never);
    await query(`update ${database.table(table.name)} set ${quote(name)} = ${database.parameter(0)} where ${where}`, [cell]);
  }
}
