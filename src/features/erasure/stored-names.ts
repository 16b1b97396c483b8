import type { Row } from '../../codecs/definitions/index-definition.js';
import type { CurrentRowSchema } from '../../codecs/evolution/current-schema.js';
import { storedEventOf } from '../../codecs/evolution/event-rows.js';
import { canReadTable } from '../../codecs/evolution/incompatibilities.js';
import type { EventOrigin } from '../../codecs/evolution/migration-steps.js';
import { rowConverter } from '../../codecs/evolution/row-converter.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { PlacedDefinition } from '../../codecs/history/placed-definition.js';
import { findIdentity } from '../../codecs/history/schema-history.js';
import type { TableSchema } from '../../codecs/schema/store-schema.js';
import { fixedTextsOf, type FixedTexts } from './fixed-texts.js';
import { inlineName, splitInline } from './inline-values.js';
import type { NamesOf } from './row-patches.js';

/** How stored data correspond to the definitions. */
export interface StoredNames {
  /** Undefined if it is not defined. */
  readonly table: (stored: string) => StoredTable | undefined;
  /** @param version that of a row with an event; default: the one that the data define the type with */
  readonly event: (stored: string, version?: number) => StoredEventType;
}

export interface StoredTable {
  /** Its present name. */
  readonly name: string;
  readonly namesOf: NamesOf;
  /** Its stored fields that the definition lacks, unless a migration step may read them. */
  readonly removed: readonly string[];
  /** Those of the stored rows; undefined if they are the present ones. */
  readonly fixed?: FixedTexts;
  /** True if rows of a projection have fields that its folds no longer write, so that they can only be searched. */
  readonly isOutdated: boolean;
}

export interface StoredEventType {
  /** Its present name; undefined if it is not defined. */
  readonly name: string | undefined;
  readonly namesOf: NamesOf;
  readonly isMigrated: boolean;
  /** True if another release has migration steps for it that this one lacks. */
  readonly hasForeignSteps: boolean;
  /** Converts data, which may have inline values. @throws `SchemaIncompatible` */
  readonly toPresent: (data: Row, origin: EventOrigin) => Row;
}

const sameName: NamesOf = (field) => [field];

/** For data that are converted already. */
export const SAME_NAMES: StoredNames = {
  table: (name) => ({ name, namesOf: sameName, removed: [], isOutdated: false }),
  event: (name) => ({ name, namesOf: sameName, isMigrated: false, hasForeignSteps: false, toPresent: withoutInline }),
};

export function storedNames(mapping: SchemaMapping): StoredNames {
  const tables = new Map(mapping.written.tables.map((table) => [table.name, storedTable(mapping, table)]));
  const events = new Map<string, StoredEventType>();
  return {
    table: (stored) => tables.get(stored),
    event(type, version = mapping.written.events?.find(({ name }) => name === type)?.version ?? 1) {
      const key = `${version} ${type}`;
      if (!events.has(key)) events.set(key, storedEventType(mapping, type, version));
      return events.get(key)!;
    },
  };
}

function storedTable(mapping: SchemaMapping, stored: TableSchema): StoredTable | undefined {
  const now = mapping.tableOf(stored.name);
  if (now === undefined) return undefined;
  const writer = mapping.asWritten(stored);
  const namesOf = namesIn(writer, mapping.asDefined(now));
  const read = new Set([...mapping.asDefined(now).root.fields.keys()].flatMap(namesOf));
  const unread = [...writer.root.fields.keys()].filter((name) => !read.has(name));
  const isMigrated = now.version !== stored.version;
  const isOutdated = now.isDerived === true && (isMigrated || unread.length > 0 || !canReadTable(mapping, now.name));
  return { name: now.name, namesOf, removed: isMigrated ? [] : unread, fixed: fixedTextsOf(stored.row), isOutdated };
}

function storedEventType(mapping: SchemaMapping, type: string, version: number): StoredEventType {
  const { id, writer } = storedEventOf(mapping, { type, version });
  const now: CurrentRowSchema | undefined = mapping.eventWithId(id);
  const identity = findIdentity(mapping.history.events, id);
  const hasForeignSteps = identity?.dropped === undefined && (identity?.version ?? 0) > (now?.version ?? version);
  if (now === undefined || now.version < version)
    return { ...SAME_NAMES.event(type), name: undefined, hasForeignSteps };
  const convert = rowConverter(mapping, writer, now);
  return {
    name: now.name,
    namesOf: namesIn(writer, mapping.asDefined(now)),
    isMigrated: version < now.version,
    hasForeignSteps,
    toPresent(data, origin) {
      const { object, values } = splitInline(data);
      return convert(object, values, origin).row;
    },
  };
}

function namesIn(writer: PlacedDefinition, reader: PlacedDefinition): NamesOf {
  return (field) => {
    const position = reader.root.fields.get(field);
    if (position === undefined) return [];
    const ids = reader.idsAt(position);
    // The data of a type that their writer did not define have ids as names.
    if (writer.row.kind === 'plain') return ids;
    const stored = ids.flatMap((id) => [...writer.root.fields.values()].filter((one) => writer.idAt(one) === id));
    return [...stored.map(({ name }) => name), ...ids.map(inlineName)];
  };
}

function withoutInline(data: Row): Row {
  return splitInline(data).object;
}
