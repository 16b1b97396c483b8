import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { CurrentRowSchema } from '../../../codecs/evolution/current-schema.js';
import { storedEventOf } from '../../../codecs/evolution/event-rows.js';
import { canReadTable } from '../../../codecs/evolution/incompatibilities.js';
import type { EventOrigin } from '../../../codecs/evolution/migration-steps.js';
import { rowConverter } from '../../../codecs/evolution/row-converter.js';
import type { SchemaMapping } from '../../../codecs/evolution/schema-mapping.js';
import type { ResolvedDefinition } from '../../../codecs/schema-history/resolved-definition.js';
import { allFieldNodes } from '../../../codecs/schema-history/field-node.js';
import { findIdentity } from '../../../codecs/schema-history/schema-history.js';
import type { TableSchema } from '../../../codecs/schema/store-schema.js';
import { sharesName, withoutValues } from './dropped-values.js';
import { fixedTextsOf, type FixedTexts } from '../texts/fixed-texts.js';
import { inlineName, splitInline } from './inline-values.js';
import type { NamesOf } from '../targets/row-patches.js';

/** How stored data correspond to the definitions. */
export interface StoredNames {
  /** Looks up a table by its stored name; undefined if the table is not defined. */
  readonly table: (stored: string) => StoredTable | undefined;
  readonly isDropped: (stored: string) => boolean;
  /** True if the stored table was dropped, and shares a current or former name with `table`. */
  readonly isDroppedAs: (stored: string, table: string) => boolean;
  /** Looks up a stored event type. @param version the version of an event copy; default: the stored schema's */
  readonly event: (stored: string, version?: number) => StoredEventType;
}

/** How the fields of a stored table or event type correspond to those of its definition. */
export interface StoredFields {
  readonly namesOf: NamesOf;
  /** Returns the dropped stored fields that share a current or former name with a defined field. */
  readonly droppedAs: NamesOf;
  /** Removes the values of the `droppedAs` fields from `data`, which may have inlined unknown values. */
  readonly withoutDropped: (data: Row, fields: readonly string[]) => Row;
  /** True if the writer defined a field that is dropped now, to which the present codec does not apply. */
  readonly hasDropped?: boolean;
  /** The defined fields that get the value of another field in data that were written without them. */
  readonly copies?: readonly string[];
  /** The field names and literals of the stored schema; undefined if they equal the current ones. */
  readonly fixed?: FixedTexts;
}

export interface StoredTable extends StoredFields {
  /** The table's current name. */
  readonly name: string;
  /** The table's stored fields that the definition lacks, unless a migration step may read them. */
  readonly removed: readonly string[];
  /** True if rows of a projection have fields that its folds no longer write, so that they can only be searched. */
  readonly isOutdated: boolean;
}

export interface StoredEventType extends StoredFields {
  /** The event type's current name; undefined if it is not defined. */
  readonly name: string | undefined;
  readonly isMigrated: boolean;
  /** True if another release has migration steps for it that this one lacks. */
  readonly hasForeignSteps: boolean;
  /** Converts data, which may have inline values. @throws `SchemaIncompatible` */
  readonly toPresent: (data: Row, origin: EventOrigin) => Row;
}

const SAME_FIELDS: StoredFields = { namesOf: (field) => [field], droppedAs: () => [], withoutDropped: (data) => data };

/** The identity mapping, for data that are converted already. */
export const SAME_NAMES: StoredNames = {
  table: (name) => ({ ...SAME_FIELDS, name, removed: [], isOutdated: false }),
  isDropped: () => false,
  isDroppedAs: () => false,
  event: (name) => ({ ...SAME_FIELDS, name, isMigrated: false, hasForeignSteps: false, toPresent: withoutInline }),
};

export function storedNames(mapping: SchemaMapping): StoredNames {
  const tables = new Map(mapping.written.tables.map((table) => [table.name, storedTable(mapping, table)]));
  const events = new Map<string, StoredEventType>();
  return {
    table: (stored) => tables.get(stored),
    isDropped: (stored) => mapping.isDropped('tables', stored),
    isDroppedAs: (stored, table) => isDroppedAs(mapping, stored, table),
    event(type, version = mapping.written.events?.find(({ name }) => name === type)?.version ?? 1) {
      const key = `${version} ${type}`;
      return events.getOrInsertComputed(key, () => storedEventType(mapping, type, version));
    },
  };
}

/** See `StoredNames`. */
export function isDroppedAs(mapping: SchemaMapping, stored: string, table: string): boolean {
  if (!mapping.isDropped('tables', stored)) return false;
  const now = mapping.current.tables.find(({ name }) => name === table);
  return now !== undefined && sharesName(mapping.identityOf('tables', stored)!, mapping.asDefined(now).identity);
}

function storedTable(mapping: SchemaMapping, stored: TableSchema): StoredTable | undefined {
  const now = mapping.tableOf(stored.name);
  if (now === undefined) return undefined;
  const writer = mapping.asWritten(stored);
  const fields = storedFields(writer, mapping.asDefined(now), stored.primaryKey);
  const read = new Set([...mapping.asDefined(now).root.fields.keys()].flatMap(fields.namesOf));
  const unread = [...writer.root.fields.keys()].filter((name) => !read.has(name));
  const isMigrated = now.version !== stored.version;
  const isOutdated = now.isDerived === true && (isMigrated || unread.length > 0 || !canReadTable(mapping, now.name));
  return { ...fields, name: now.name, removed: isMigrated ? [] : unread, isOutdated };
}

function storedEventType(mapping: SchemaMapping, type: string, version: number): StoredEventType {
  const { id, writer } = storedEventOf(mapping, { type, version });
  const now: CurrentRowSchema | undefined = mapping.eventWithId(id);
  const identity = findIdentity(mapping.history.events, id);
  const hasForeignSteps = identity?.dropped === undefined && (identity?.version ?? 0) > (now?.version ?? version);
  if (now === undefined || now.version < version)
    return { ...SAME_NAMES.event(type), name: undefined, hasForeignSteps };
  const convert = rowConverter(mapping, writer, now);
  const reader = mapping.asDefined(now);
  const fields = storedFields(writer, reader);
  // In a file without a schema history, a delivery can use the field names of an earlier release.
  const formerNames = (field: string): readonly string[] => {
    const node = mapping.written.record === undefined ? reader.root.fields.get(field) : undefined;
    return node === undefined ? [] : reader.idsAt(node).filter((one) => !writer.root.fields.has(one));
  };
  return {
    ...fields,
    namesOf: (field) => [...fields.namesOf(field), ...formerNames(field)],
    name: now.name,
    isMigrated: version < now.version,
    hasForeignSteps,
    toPresent(data, origin) {
      const { object, values } = splitInline(data);
      return convert(object, values, origin).row;
    },
  };
}

/** @param key the stored primary key, which stays even if its fields are dropped */
export function storedFields(
  writer: ResolvedDefinition,
  reader: ResolvedDefinition,
  key: readonly string[] = [],
): StoredFields {
  const namesOf: NamesOf = (field) => {
    const node = reader.root.fields.get(field);
    return node === undefined ? [] : namesWithIds(writer, reader.idsAt(node));
  };
  const isAllDropped = writer.identity?.dropped !== undefined;
  const dropped = writer.identity?.fields?.filter((one) => isAllDropped || one.dropped !== undefined) ?? [];
  const droppedAs: NamesOf = (field) => {
    const node = reader.root.fields.get(field);
    const identity = node && reader.identityAt(node);
    const ids = dropped.filter((one) => sharesName(one, identity)).flatMap((one) => one.ids);
    return namesWithIds(writer, ids).filter((name) => !key.includes(name));
  };
  return {
    namesOf,
    droppedAs,
    withoutDropped: (data, fields) => withoutValues(data, fields.flatMap(droppedAs), writer),
    copies: [...reader.root.fields.values()]
      .filter((one) => reader.copiedIdsAt(one).length > 0)
      .map(({ name }) => name),
    hasDropped: allFieldNodes(writer.root).some((node) => writer.identityAt(node)?.dropped !== undefined),
    fixed: fixedTextsOf(writer.row),
  };
}

function namesWithIds(writer: ResolvedDefinition, ids: readonly string[]): readonly string[] {
  // If the writing release did not define the type, its fields are stored under their ids.
  if (writer.row.kind === 'plain') return ids;
  const stored = ids.flatMap((id) => [...writer.root.fields.values()].filter((one) => writer.idAt(one) === id));
  return [...stored.map(({ name }) => name), ...ids.map(inlineName)];
}

function withoutInline(data: Row): Row {
  return splitInline(data).object;
}
