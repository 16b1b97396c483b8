import { plainToJson, withoutRecording, type AnyBatch, type CurrentSchema } from '../../../core/facade.js';
import { digestOfText } from '../../../web/protocol/definitions.js';
import { EVENT_COLUMNS, fieldColumns, KEY_COLUMN, type Column, type FieldColumn } from './columns.js';
import { sqlNames } from './names.js';

/** A table of the database, for a table or an event type of the store. */
export interface Target {
  /** The table's name in the database. */
  readonly name: string;
  /** The table's name in the store, and its former names. */
  readonly source: string;
  readonly aliases: readonly string[];
  readonly isEvent: boolean;
  /** Empty for events. */
  readonly primaryKey: readonly string[];
  readonly fields: readonly FieldColumn[];
  /** The fields, then the columns that the mirror adds. */
  readonly columns: readonly Column[];
}

export interface Layout {
  readonly targets: readonly Target[];
  /** The target tables, by their names in the store. */
  readonly tables: ReadonlyMap<string, Target>;
  readonly events: ReadonlyMap<string, Target>;
  /** A digest of everything that can change columns or values without a batch: names, types, defaults, migrations. */
  readonly digest: string;
}

export type Row = Readonly<Record<string, unknown>>;

/** A value for each column of a target. */
export type Values = readonly unknown[];

const RESERVED = /^(sqlite_|memoir_)/i;

/** Longer keys are hashed, since a B-tree entry in PostgreSQL has at most about 2,700 bytes. */
const KEY_LENGTH_MAX = 200;

/** No name or value may stop a mirror, because a stopped mirror would also stop receiving erasures. */
export function layoutOf(
  tables: CurrentSchema['tables'],
  events: NonNullable<CurrentSchema['events']>,
  prefix: string,
): Layout {
  const all = [
    ...tables.map((table) => ({ ...table, isEvent: false })),
    ...events.map((event) => ({ ...event, isEvent: true, primaryKey: [] })),
  ];
  const wanted = all.map(({ name }) => prefix + name);
  const names = sqlNames(wanted, RESERVED);
  const targets = all.map(({ name, aliases, isEvent, primaryKey, row }, i): Target => {
    const fields = fieldColumns(row);
    const columns = [...fields, ...(isEvent ? EVENT_COLUMNS : []), KEY_COLUMN];
    return { name: names[i]!, source: name, aliases, isEvent, primaryKey, fields, columns };
  });
  return {
    targets,
    tables: bySource(targets.filter(({ isEvent }) => !isEvent)),
    events: bySource(targets.filter(({ isEvent }) => isEvent)),
    digest: digestOfText(plainToJson([names, all.map(({ primaryKey, version, row }) => [primaryKey, version, row])])),
  };
}

function bySource(targets: readonly Target[]): ReadonlyMap<string, Target> {
  return new Map(targets.map((target) => [target.source, target]));
}

/** The value of a mirrored row's `_key` column: its primary key as JSON, or a digest if that is too long. */
export function keyOf({ primaryKey }: Target, row: Row): string {
  const text = plainToJson(primaryKey.map((field) => row[field]));
  return text.length > KEY_LENGTH_MAX ? digestOfText(text) : text;
}

export function rowValues(target: Target, row: Row): Values {
  return [...fieldValues(target, row), keyOf(target, row)];
}

/** The mirrored events of a batch. */
export function* eventValues(layout: Layout, { offset, at, meta, events }: AnyBatch): Generator<[Target, Values]> {
  for (const [index, { type, data, stream, position }] of events.entries()) {
    const target = layout.events.get(type);
    if (target === undefined) continue;
    const key = `[${offset},${index}]`;
    yield [
      target,
      [...fieldValues(target, data), offset, index, new Date(at), stream, position, withoutRecording(meta), key],
    ];
  }
}

function fieldValues({ fields }: Target, row: Row): Values {
  return fields.map(({ source }) => (Object.hasOwn(row, source) ? row[source] : undefined));
}
