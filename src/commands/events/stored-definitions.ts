import { invalidDefinition } from '../../platform/errors.js';
import { toMemoirError, ValueError } from '../../codecs/bytes/value-error.js';
import type { Migrate } from '../../codecs/evolution/current-schema.js';
import { isSameShape, joinRows } from '../../codecs/evolution/schema-resolution.js';
import { readSchema, type RowSchema, type StoreSchema, type TableSchema } from '../../codecs/schema/store-schema.js';
import { codecFromShape } from '../../codecs/shapes/codec-from-shape.js';
import { joinFields } from '../../codecs/shapes/join-fields.js';
import { shapeToJson } from '../../codecs/shapes/shape-json.js';
import type { FieldShape, RecordShape, Shape } from '../../codecs/shapes/shape.js';
import type { Codec } from '../../codecs/values/codec.js';
import { event } from '../../codecs/definitions/event.js';
import type { CodecEvents } from '../../codecs/definitions/event-types.js';
import { plainTable } from '../../codecs/definitions/table.js';
import type { Table, Tables } from '../../codecs/definitions/table-types.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { UNKNOWN_FIELD } from '../../codecs/evolution/unknown-fields.js';
import { inferHistory } from '../../codecs/schema-history/add-release.js';
import { recordFromJson } from '../../codecs/schema-history/history-json.js';
import type { Kind } from '../../codecs/schema-history/schema-history.js';
import { fittingDefinition, needsProgramError, type RecordedDefinition } from './recorded-definitions.js';
import { withoutTimers } from '../../codecs/schema/timers-schema.js';

/** Definitions that were read from files, to pass to `openStore` with `readOnly: true`. */
export interface StoredDefinitions {
  readonly tables: Tables;
  readonly events: CodecEvents;
  readonly migrate: Migrate<Tables>;
}

/** A version is the number of migration steps plus 1. A version above this limit indicates a damaged file. */
const VERSION_MAX = 2 ** 16;

const storedTables = new WeakSet<Table>();

/**
 * Creates table and event definitions from the schema stored in a log's files, so that you can read the log without the
 * application that wrote it. The definitions have no indexes or projections, and work only for read-only access to a
 * log. Rows and events from before a migration step appear as they were written, because files do not store the steps.
 *
 * @param schemas the text that `describeSchema` returns, or the `files` that a log's `inspect` reports. Given several,
 *   oldest first, the definitions fit the data of all of them. Only files record renames and drops.
 * @throws `Damaged` if a text is not a schema; `SchemaIncompatible` if a step has changed a primary key
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, describeSchema, readSnapshot, storedDefinitions, table } from 'memoir';
 *
 * const tables = { tasks: table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' }) };
 * const store = createStore({ tables });
 * store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }));
 * const snapshot = await readSnapshot(await store.snapshot().toBytes());
 *
 * const copy = createStore({ ...storedDefinitions(describeSchema({ tables })), snapshot });
 * console.log([...copy.now()['tasks']!.scan()]); // [ { id: 't1', done: false } ]
 * ```
 */
export function storedDefinitions(schemas: string | readonly (string | StoredFile)[]): StoredDefinitions {
  return watchedDefinitions(schemas, () => undefined);
}

/** Called when a row or an event is read without the step to `version`, which only its program has. */
type OnMissingStep = (kind: Kind, name: string, version: number) => void;

/** As `storedDefinitions`, for a caller that needs to know which data are not converted. */
export function watchedDefinitions(
  schemas: string | readonly (string | StoredFile)[],
  onMissingStep: OnMissingStep,
): StoredDefinitions {
  try {
    const all = (typeof schemas === 'string' ? [schemas] : schemas).flatMap(schemaOf);
    const isOfLog = typeof schemas !== 'string' && schemas.every((one) => typeof one !== 'string');
    if (all.every(({ record }) => record === undefined))
      return joinedDefinitions(isOfLog ? all.map(withoutFormerKeys) : all, onMissingStep);
    const history = inferHistory(all);
    const definitionsOf = (kind: Kind): readonly RecordedDefinition[] =>
      history[kind]
        .filter(({ dropped, versions }) => dropped === undefined && versions.length > 0)
        .map((identity) => fittingDefinition(identity, kind, history, all));
    return fromSchemas(
      definitionsOf('tables') as readonly (TableSchema & RecordedDefinition)[],
      definitionsOf('events'),
      onMissingStep,
    );
  } catch (error) {
    throw toMemoirError(error, 'the schema');
  }
}

/** What `inspect` of a log says about a file. */
interface StoredFile {
  readonly schema?: string;
  readonly history?: string;
}

function schemaOf(file: string | StoredFile): readonly StoreSchema[] {
  const { schema, history } = typeof file === 'string' ? { schema: file, history: undefined } : file;
  if (schema === undefined) return [];
  return [{ ...readSchema(schema), record: history === undefined ? undefined : recordFromJson(history) }];
}

/** Omits tables that differ from the newest schema at most in their primary key. Only empty tables can change it. */
function withoutFormerKeys(schema: StoreSchema, i: number, all: readonly StoreSchema[]): StoreSchema {
  const newest = i === all.length - 1 ? [] : all.at(-1)!.tables;
  const isReplaced = (old: TableSchema): boolean =>
    newest.some(({ name, version, row }) => name === old.name && version === old.version && isSameShape(old.row, row));
  return { ...schema, tables: schema.tables.filter((table) => !isReplaced(table)) };
}

function joinedDefinitions(all: readonly StoreSchema[], onMissingStep: OnMissingStep): StoredDefinitions {
  const tables = byName(all.flatMap((schema) => withoutTimers(schema.tables))).map(joinTables);
  return fromSchemas(
    tables,
    byName(all.flatMap((schema) => schema.events ?? [])).map((types) => joinVersions(types, [])),
    onMissingStep,
  );
}

type Dropped = Partial<Pick<RecordedDefinition, 'dropped'>>;

function fromSchemas(
  tables: readonly (TableSchema & Dropped)[],
  events: readonly (RowSchema & Dropped)[],
  onMissingStep: OnMissingStep,
): StoredDefinitions {
  const migrated = tables.filter(({ version }) => version !== 1);
  return {
    tables: Object.fromEntries(tables.map((one) => [one.name, tableOf(one)])),
    events: Object.fromEntries(events.map((one) => [one.name, eventOf(one, onMissingStep)])),
    migrate: Object.fromEntries(migrated.map((one) => [one.name, stepsOf('tables', one, onMissingStep)])),
  };
}

export function hasStoredTables(tables: Tables): boolean {
  return Object.values(tables).some((one) => storedTables.has(one));
}

/** Rejects tables from `storedDefinitions`. @throws `DefinitionInvalid` */
export function refuseStoredTables(tables: Tables): void {
  const stored = Object.entries(tables).find(([, one]) => storedTables.has(one));
  if (stored === undefined) return;
  throw invalidDefinition(
    `tables.${stored[0]}`,
    'was read from files, which have neither unique indexes nor projections, so writing could break both: open the ' +
      'log with `readOnly: true`, or with the definitions of its program',
  );
}

function tableOf({ row, primaryKey, bare }: TableSchema): Table {
  const made = plainTable(codecFromShape(row), { primaryKey: bare ? primaryKey[0] : primaryKey });
  storedTables.add(made);
  return made;
}

function eventOf(type: RowSchema & Dropped, onMissingStep: OnMissingStep): Codec {
  const codec = codecFromShape(type.row);
  return type.version === 1 ? codec : event(codec, { migrate: stepsOf('events', type, onMissingStep) });
}

/** Steps that leave rows as they were written, but for the fields that are dropped. */
function stepsOf(
  kind: Kind,
  { name: root, version, dropped }: RowSchema & Dropped,
  onMissingStep: OnMissingStep,
): Readonly<Record<number, (row: Row) => Row>> {
  if (!Number.isInteger(version) || version < 1 || version > VERSION_MAX)
    throw new ValueError('Damaged', `has the version ${version}`);
  const stepAfter = (older: number) => (row: Row) => {
    onMissingStep(kind, root, older + 1);
    return Object.fromEntries(Object.entries(row).filter(([name]) => dropped?.get(older)?.includes(name) !== true));
  };
  return Object.fromEntries(Array.from({ length: version - 1 }, (_, i) => [i + 2, stepAfter(i + 1)]));
}

/** Groups the schemas of each name, in their order. */
function byName<T extends RowSchema>(all: readonly T[]): readonly (readonly [T, ...T[]])[] {
  return [...Map.groupBy(all, ({ name }) => name).values()] as [T, ...T[]][];
}

function joinTables(all: readonly [TableSchema, ...TableSchema[]]): TableSchema {
  const newest = all.at(-1)!;
  const keyOf = ({ primaryKey, bare }: TableSchema): string => `(${primaryKey.join(', ')})${bare ? '' : ' as a list'}`;
  const other = all.find((one) => keyOf(one) !== keyOf(newest));
  if (other !== undefined)
    throw needsProgramError(newest.name, `its primary key changed from ${keyOf(other)} to ${keyOf(newest)}`);
  return joinVersions(all, newest.primaryKey);
}

/** A schema for the rows of all versions. If they differ in more than their fields, those are read as plain data. */
function joinVersions<T extends RowSchema>(all: readonly [T, ...T[]], key: readonly string[]): T {
  const newest = all.at(-1)!;
  const others = new Map(all.map((one) => [`${one.version} ${shapeToJson(one.row)}`, one]));
  if (others.size === 1) return { ...newest, row: knownToAll(newest.row) };
  let row: Shape | undefined = knownToAll(newest.row);
  for (const one of [...others.values()].reverse())
    row = one.version === newest.version ? row && joinRows(knownToAll(one.row), row) : undefined;
  return { ...newest, row: row ?? plainFields(newest.name, [...others.values()].reverse(), key) };
}

/** Treats the fields that the writing release did not define as ordinary fields. */
function knownToAll(row: Shape): Shape {
  if (row.kind !== 'record') return row;
  const fields = row.fields.filter(({ name }) => name !== UNKNOWN_FIELD.name);
  return { ...row, fields: fields.map(({ name, shape, optional }) => ({ name, shape, optional })) };
}

/** A row with the fields of all versions, newest first, which hold any plain data; only the key keeps its types. */
function plainFields(name: string, all: readonly RowSchema[], key: readonly string[]): RecordShape {
  const records = all.map(({ row }) => row).filter((row) => row.kind === 'record');
  const newest = records[0];
  if (newest === undefined || records.length < all.length) throw needsProgramError(name, 'its rows changed their type');
  const isKey = (field: FieldShape): boolean => key.includes(field.name);
  const keyFields = joinFields({ ...newest, fields: [] }, newest, new Set(newest.fields.filter(isKey))).fields;
  const fields = new Map(keyFields.map((field): [string, FieldShape] => [field.name, { ...field, optional: false }]));
  for (const field of records.flatMap((record) => record.fields))
    if (!fields.has(field.name)) fields.set(field.name, { name: field.name, shape: { kind: 'plain' }, optional: true });
  return { ...newest, fields: [...fields.values()] };
}
