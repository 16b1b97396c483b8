import { isSameKey, typeFaults } from '../../codecs/evolution/incompatibilities.js';
import { definedPart } from '../../codecs/schema-history/digests.js';
import { ResolvedDefinition, rootIdentityOf } from '../../codecs/schema-history/resolved-definition.js';
import type { FieldNode } from '../../codecs/schema-history/field-node.js';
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

/** A table or an event type in one file. */
interface Stored {
  readonly schema: Pick<RecordedVersion, 'version' | 'row' | 'primaryKey' | 'bare'>;
  readonly writer: ResolvedDefinition;
}

/** A definition that fits the data in some files. @throws `SchemaIncompatible` if a step has changed the primary key */
export function fittingDefinition(
  identity: RootIdentity,
  kind: Kind,
  history: SchemaHistory,
  files: readonly StoreSchema[],
): RecordedDefinition {
  const all = files.flatMap((file): Stored[] => {
    const record = { ids: {}, release: -1, ...file.record, history };
    const own = (file[kind] ?? []).filter(({ name }) => rootIdentityOf(name, kind, record) === identity);
    return own.map((schema) => ({ schema, writer: ResolvedDefinition.of(schema, kind, record) }));
  });
  const newest = new Map(all.map((one) => [one.schema.version, one]));
  // Ignore schemas with an outdated key: without a new version, only an empty table can change its primary key.
  const stored = all.filter((one) => hasSameKey(one, newest.get(one.schema.version)!));
  const last = lastVersion(identity, newest);
  const reader = new ResolvedDefinition({ ...last, identity, release: Infinity });
  const otherKey = stored.find((one) => !hasSameKey(one, { schema: last, writer: reader }));
  if (otherKey !== undefined) {
    const [from, to] = [otherKey.schema.primaryKey!, last.primaryKey!].map((key) => key.join(', '));
    throw needsProgramError(identity.name, `its primary key changed from (${from}) to (${to})`);
  }
  const fits = ({ writer }: Stored): boolean =>
    writer.version === last.version && (writer.release < 0 || typeFaults({ writer, reader }, 'row').length === 0);
  return recordedDefinition(identity, last, stored.every(fits));
}

export function needsProgramError(name: string, what: string): MemoirError {
  const reason = `${name}: ${what}`;
  const message = `the data need the definitions of the program that wrote them. ${reason}`;
  return new MemoirError('SchemaIncompatible', message, { table: name, reasons: [reason] });
}

function hasSameKey(older: Stored, newer: Stored): boolean {
  const sides = { writer: older.writer, reader: newer.writer };
  return isSameKey(sides, older.schema.primaryKey ?? [], newer.schema.primaryKey ?? []);
}

/**
 * The definition of the highest version.
 *
 * @param newest the newest stored schema of each version. It takes precedence if its primary key differs, since a key
 *   change alone is not recorded as a release
 */
function lastVersion(identity: RootIdentity, newest: ReadonlyMap<number, Stored>): RecordedVersion {
  const last = identity.versions.reduce((a, b) => (a.version > b.version ? a : b));
  const stored = newest.get(last.version);
  const recorded = { schema: last, writer: new ResolvedDefinition({ ...last, identity, release: Infinity }) };
  if (stored === undefined || hasSameKey(stored, recorded)) return last;
  return { ...last, ...stored.schema, row: definedPart(stored.schema.row), ids: stored.writer.ids };
}

/**
 * The last definition that a history has, and the fields that were removed from it but not dropped.
 *
 * @param isTyped false if older data do not fit these types, so that all but the key is read as plain data
 */
function recordedDefinition(identity: RootIdentity, last: RecordedVersion, isTyped: boolean): RecordedDefinition {
  const { version, row, primaryKey, bare } = last;
  const dropped = new Map(identity.versions.map((one) => [one.version, droppedFields(identity, one)]));
  const about = { name: identity.name, version, dropped, ...(primaryKey && { primaryKey, bare: bare! }) };
  const live = identity.fields?.filter((field) => field.dropped === undefined && field.version > 0) ?? [];
  // Omit older versions' fields, whose values migration steps have moved, unless the files have unmigrated rows.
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
  const definition = new ResolvedDefinition({ ...recorded, identity, release: recorded.since });
  const isDropped = (node: FieldNode): boolean => definition.identityAt(node)?.dropped !== undefined;
  return [...definition.root.fields.values()].filter(isDropped).map(({ name }) => name);
}
