import { isSameKey, typeFaults } from '../../codecs/evolution/incompatibilities.js';
import { PlacedDefinition, rootIdentityOf } from '../../codecs/schema-history/placed-definition.js';
import type { Position } from '../../codecs/schema-history/position.js';
import type {
  Identity,
  Kind,
  RecordedVersion,
  RootIdentity,
  SchemaHistory,
} from '../../codecs/schema-history/schema-history.js';
import type { RowSchema, StoreSchema, TableSchema } from '../../codecs/schema/store-schema.js';
import { joinFields } from '../../codecs/shapes/join-fields.js';
import type { FieldShape, RecordShape } from '../../codecs/shapes/shape.js';
import { MemoirError } from '../../platform/errors.js';

/** A definition for all data of a table or an event type. */
export interface RecordedDefinition extends RowSchema, Partial<Pick<TableSchema, 'primaryKey' | 'bare'>> {
  /** By version, the fields that its rows have and that are dropped. */
  readonly dropped: ReadonlyMap<number, readonly string[]>;
}

/** A definition that fits the data in some files. @throws `SchemaIncompatible` if a step has changed the primary key */
export function fittingDefinition(
  identity: RootIdentity,
  kind: Kind,
  history: SchemaHistory,
  files: readonly StoreSchema[],
): RecordedDefinition {
  const stored = files.flatMap((file) => {
    const record = { ids: {}, release: -1, ...file.record, history };
    const own = (file[kind] ?? []).filter(({ name }) => rootIdentityOf(name, kind, record) === identity);
    return own.map((schema) => ({ schema, writer: PlacedDefinition.of(schema, kind, record) }));
  });
  const last = lastVersion(identity);
  const reader = new PlacedDefinition({ ...last, identity, release: Infinity });
  const otherKey = stored.find(
    ({ schema, writer }) =>
      kind === 'tables' && !isSameKey({ writer, reader }, (schema as TableSchema).primaryKey, last.primaryKey!),
  );
  if (otherKey !== undefined) {
    const [from, to] = [(otherKey.schema as TableSchema).primaryKey, last.primaryKey!].map((key) => key.join(', '));
    throw needsProgramError(identity.name, `its primary key changed from (${from}) to (${to})`);
  }
  const fits = ({ writer }: (typeof stored)[number]): boolean =>
    writer.version === last.version && (writer.release < 0 || typeFaults({ writer, reader }, 'row').length === 0);
  return recordedDefinition(identity, stored.every(fits));
}

export function needsProgramError(name: string, what: string): MemoirError {
  const reason = `${name}: ${what}`;
  const message = `the data need the definitions of the program that wrote them. ${reason}`;
  return new MemoirError('SchemaIncompatible', message, { table: name, reasons: [reason] });
}

function lastVersion({ versions }: RootIdentity): RecordedVersion {
  return versions.reduce((a, b) => (a.version > b.version ? a : b));
}

/**
 * The last definition that a history has, and the fields that were removed from it but not dropped.
 *
 * @param isTyped false if older data do not fit these types, so that all but the key is read as plain data
 */
function recordedDefinition(identity: RootIdentity, isTyped: boolean): RecordedDefinition {
  const last = lastVersion(identity);
  const { version, row, primaryKey, bare } = last;
  const dropped = new Map(identity.versions.map((one) => [one.version, droppedFields(identity, one)]));
  const about = { name: identity.name, version, dropped, ...(primaryKey && { primaryKey, bare: bare! }) };
  const live = identity.fields?.filter((field) => field.dropped === undefined && field.version > 0) ?? [];
  // Migration steps have moved the values of the others, unless the files still have rows from before them.
  const fields = live.filter((field) => !isTyped || field.version === version).map(plainField);
  if (row.kind !== 'record' && isTyped) return { ...about, row };
  const record = (row.kind === 'union' ? row.branches[0] : row) as RecordShape;
  const kept = record.fields.filter(({ name }) => isTyped || primaryKey?.includes(name) === true);
  const typed = joinFields({ ...record, fields: [] }, record, new Set(kept));
  const own = new Map(typed.fields.map((field, i) => [field.name, { ...field, optional: kept[i]!.optional }]));
  const order = new Set([...record.fields, ...fields].map(({ name }) => name));
  const shown = [...order].flatMap((name) => own.get(name) ?? fields.find((field) => field.name === name) ?? []);
  return { ...about, row: { ...record, fields: shown } };
}

function plainField({ name }: Identity): FieldShape {
  return { name, shape: { kind: 'plain' }, optional: true };
}

function droppedFields(identity: RootIdentity, recorded: RecordedVersion): readonly string[] {
  const definition = new PlacedDefinition({ ...recorded, identity, release: recorded.since });
  const isDropped = (position: Position): boolean => definition.identityAt(position)?.dropped !== undefined;
  return [...definition.root.fields.values()].filter(isDropped).map(({ name }) => name);
}
