import type { TableDefinition } from '../../codecs/definitions/table.js';
import {
  byName,
  currentSchema,
  type CurrentSchema,
  type RowObserver,
  type StoreDefinitions,
} from '../../codecs/evolution/current-schema.js';
import { TablesWithUnknownFields } from '../../codecs/evolution/unknown-fields.js';
import type { Drop } from '../../codecs/schema-history/drop-names.js';
import { writerNoteOf } from '../../codecs/schema-history/carried-note.js';
import { allFieldNodes, FieldNode } from '../../codecs/schema-history/field-node.js';
import type { Releases } from '../../codecs/schema-history/releases.js';
import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { isObject } from '../../codecs/values/codec.js';
import { copyGraph } from '../../codecs/values/copy-graph.js';
import { batchFormat, type BatchFormat } from '../../log/format/batch-schema.js';
import { SnapshotLayout } from '../../log/format/snapshot-layout.js';
import { usesTimers } from '../../log/system-catalog/timers.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { StoreParts } from '../../core/store-parts.js';
import { type StoreSettings } from '../../core/store-settings.js';
import { BackgroundEncoder } from './background-encoder.js';
import type { EncodedLog } from './encoded-log.js';
import type { SegmentCodec } from './encoded-segment.js';
import type { MetadataContent, StoredMetadata } from './stored-metadata.js';
import { UnknownTables } from '../../log/format/unknown-tables.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { SkippedEvents } from './skipped-events.js';
import type { TableHistory } from '../../codecs/definitions/table-history.js';
import { addRelease } from '../../codecs/schema-history/add-release.js';
import { emptyHistory, type SchemaRecord } from '../../codecs/schema-history/schema-history.js';
import { tableHistory } from '../../codecs/schema-history/table-history.js';
import { withoutTimers } from '../../codecs/schema/timers-schema.js';
import type { AnyBatch } from '../../log/batch.js';

/** How rows become bytes, and how rows of other definitions are read. */
export interface EncodingSettings extends StoreDefinitions {
  readonly codec: ByteCodec;
  readonly migrate: unknown;
  readonly drop: Drop;
  readonly unknownFields: TablesWithUnknownFields;
  /** Undefined for a state machine without an active release, which records no history. */
  readonly releases: Releases | undefined;
  readonly skippedEvents: SkippedEvents;
  /** Sees each batch that is read from a stored log. */
  readonly codecCheck?: (RowObserver & { checkBatch(batch: AnyBatch): void }) | undefined;
  readonly stateHash: boolean;
  /** Set for a state machine. It must be able to take a snapshot of every state that it has accepted. */
  readonly machine?: object | undefined;
}

/** The encodings under the current schema, which changes when a table is added. */
export interface Encodings {
  /** @param next a batch that is not committed yet */
  readonly written: (next?: AnyBatch) => BatchFormat;
  /** The encoding of a snapshot with this content. Default: the rows of the present tables. */
  readonly snapshotLayout: (content?: LayoutContent) => SnapshotLayout;
}

export interface EncodingParts extends StoreParts, Encodings {
  readonly settings: StoreSettings & EncodingSettings;
  readonly log: EncodedLog;
  readonly metadata: StoredMetadata;
  readonly pending: StoredMetadata;
  readonly allMetadata: readonly StoredMetadata[];
}

/** Only the store of a state machine drops all that it does not define. @throws `DefinitionInvalid` */
export function refuseDropAll(drop: unknown): void {
  if (drop !== 'all') return;
  throw invalid(
    'drop',
    "must not be 'all', with which a forgotten alias deletes data. List the names to delete, such as " +
      "`drop: ['notes', 'tasks.level']`, or leave it out",
  );
}

/** @throws `DefinitionInvalid` */
export function encodingSettings(
  options: { readonly codec?: ByteCodec } & Partial<Record<'migrate' | 'drop', unknown>>,
  definitions: ReadonlyMap<string, TableDefinition>,
): Omit<EncodingSettings, 'definitions' | 'events' | 'projections' | 'stateHash' | 'releases' | 'machine'> {
  const { codec = json, migrate, drop } = options;
  if (typeof codec !== 'object' || typeof (codec as Partial<ByteCodec> | null)?.coder !== 'function')
    throw invalid('codec', `must be \`avro\` from memoir/avro, or left out for JSON, got ${show(codec)}`);
  const unknownFields = new TablesWithUnknownFields();
  const skippedEvents = new SkippedEvents();
  return { codec, migrate: copyGraph(migrate), drop: checkDrop(drop, definitions), unknownFields, skippedEvents };
}

/** @throws `DefinitionInvalid` */
function checkDrop(given: unknown, definitions: ReadonlyMap<string, TableDefinition>): Drop {
  if (given === undefined) return [];
  if (given === 'all') return given;
  if (!Array.isArray(given) || given.some((name) => typeof name !== 'string'))
    throw invalid('drop', `must be a list of names of tables, event types and fields, got ${show(given)}`);
  const defined = given.find((name: string) => definitions.has(name)) as string | undefined;
  if (defined !== undefined)
    throw invalid('drop', `the table ${defined} is defined: remove its definition, or leave it out of \`drop\``);
  return [...(given as string[])];
}

/** Checks the option `retired`. Returns undefined if it has no names. @throws `DefinitionInvalid` */
export function checkRetired(given: unknown, schema: CurrentSchema): readonly string[] | undefined {
  const { tables, events = [], drop = [] } = schema;
  if (given === undefined) return undefined;
  if (!Array.isArray(given) || given.some((name) => typeof name !== 'string'))
    throw invalid('retired', `must be a list of names of tables, event types and fields, got ${show(given)}`);
  // A field can be retired in one branch of a union while another one defines it.
  const defined = [...tables, ...events]
    .flatMap(({ name, row }) =>
      allFieldNodes(FieldNode.ofRow(row)).flatMap((one) => (one.isInSomeBranches ? [] : name + one.path)),
    )
    .find((path) => given.includes(path));
  if (defined !== undefined)
    throw invalid(
      'retired',
      `${defined} is retired, so it cannot be defined: choose another name. To get its data back, take it out of ` +
        '`retired`, and give its name in its own `aliases`',
    );
  const dropped = drop === 'all' ? undefined : drop.find((name) => given.includes(name));
  if (dropped !== undefined)
    throw invalid(
      'retired',
      `${dropped} is also in \`drop\`, which would delete its data. To keep them, take it out of \`drop\`. ` +
        'To delete them, take it out of `retired`',
    );
  return given.length === 0 ? undefined : [...(given as string[])];
}

/** Marks the tables whose older rows are converted by `migrate`. */
export function markMigrated(
  definitions: ReadonlyMap<string, TableDefinition>,
  migrate: unknown,
): ReadonlyMap<string, TableDefinition> {
  return new Map(
    [...definitions].map(([name, definition]): [string, TableDefinition] => [
      name,
      { ...definition, isMigrated: isObject(migrate) && Object.hasOwn(migrate, name) },
    ]),
  );
}

/** Adds to each table definition its former names, and whether it belongs to a projection. Servers need both. */
export function withHistory(
  definitions: ReadonlyMap<string, TableDefinition>,
  current: CurrentSchema,
  releases: Releases | undefined,
): ReadonlyMap<string, TableDefinition> {
  const record = (): SchemaRecord => releases?.of() ?? addRelease(emptyHistory(), current);
  const historyOf = (name: string): TableHistory =>
    tableHistory(
      current.tables.find((one) => one.name === name)!,
      record(),
    );
  const isDerived = (name: string): boolean => current.tables.some((one) => one.name === name && one.isDerived);
  return new Map(
    Array.from(definitions, ([name, one]) => [
      name,
      { ...one, history: () => historyOf(name), isDerived: isDerived(name) },
    ]),
  );
}

/** Encodes old batches in memory, under the schema that is current at that time. */
export function addEncoding({ settings, log, feed, written, metadata, retention }: EncodingParts): void {
  metadata.follow({
    get floor() {
      return retention.floorBeforeEviction;
    },
  });
  log.hasRowVersions = settings.history.batches === Infinity;
  const codec = (): SegmentCodec => {
    const { encoder, decoder, selective, schema } = written();
    const { fingerprint } = schema;
    return {
      encode: (batch) => encoder.encode(batch),
      decoder,
      selective,
      fingerprint,
      guards: settings.rules,
    };
  };
  feed.add(new BackgroundEncoder({ log, codec, elapsed: platform.elapsed, pause: platform.pause }));
}

/** @param pending the metadata that transactions see */
export function createEncodings(settings: EncodingSettings, engine: Engine, pending: StoredMetadata): Encodings {
  const { codec } = settings;
  const cache = cachedBySchema(engine, settings, (schema) => ({
    schema,
    formats: new Map<boolean, BatchFormat>(),
    layouts: new Map<string, SnapshotLayout>(),
  }));
  const written = (next?: AnyBatch): BatchFormat => {
    const { schema, formats } = cache();
    const hasTimers = usesTimers(pending.sequences) || usesTimers(next?.sequences);
    return formats.getOrInsertComputed(hasTimers, () => batchFormatFor(codec, schema, hasTimers));
  };
  const snapshotLayout = (content: LayoutContent = { ...ONLY_ROWS, sequences: pending.sequences }): SnapshotLayout => {
    const { schema, layouts } = cache();
    const create = (): SnapshotLayout => snapshotLayoutFor(settings, schema, content);
    const variant = [content.streams.size > 0, usesTimers(content.sequences)].join();
    return content.unknown.isEmpty ? layouts.getOrInsertComputed(variant, create) : create();
  };
  return { written, snapshotLayout };
}

/** The part of a snapshot's content that its schema depends on. */
type LayoutContent = Pick<MetadataContent, 'sequences' | 'streams' | 'unknown'>;

export const ONLY_ROWS: LayoutContent = { sequences: new Map(), streams: new Map(), unknown: new UnknownTables() };

/**
 * The encoding of a snapshot with this content. It records the heads of streams even if their event types have been
 * removed, so it needs the event section.
 */
export function snapshotLayoutFor(
  { codec, machine }: Pick<EncodingSettings, 'codec' | 'machine'>,
  current: CurrentSchema,
  content: LayoutContent,
): SnapshotLayout {
  const { tables, events, record } = storedSchema(current, usesTimers(content.sequences));
  const kept = content.unknown.schemas();
  const withIds = kept.filter(({ ids }) => Object.keys(ids).length > 0);
  const ids = Object.fromEntries(withIds.map((table) => [`tables.${table.schema.name}`, table.ids]));
  const stored = {
    tables: [...tables, ...kept.map(({ schema }) => schema)].sort(byName),
    events: events ?? (content.streams.size > 0 ? [] : undefined),
    record: record && { ...record, ids: { ...record.ids, ...ids } },
  };
  return new SnapshotLayout(codec, stored, undefined, machine !== undefined);
}

export function batchFormatFor(codec: ByteCodec, current: CurrentSchema, hasTimers = false): BatchFormat {
  const writer = current.releases && writerNoteOf(current.releases);
  return batchFormat(codec, { ...storedSchema(current, hasTimers), writer });
}

/** The schema that a store writes its data with. @param hasTimers true from its first timer on */
function storedSchema(current: CurrentSchema, hasTimers: boolean): StoreSchema {
  const { events, unknownFields, releases } = current;
  const tables = hasTimers ? current.tables : withoutTimers(current.tables);
  return { tables: unknownFields?.addTo(tables) ?? tables, events, record: releases?.toStore(current) };
}

/** Caches a value that depends on the schema. It is computed again after the schema or its history has changed. */
function cachedBySchema<A>(engine: Engine, settings: EncodingSettings, compute: (schema: CurrentSchema) => A): () => A {
  const { unknownFields, releases } = settings;
  let known = 0;
  let cached: A | undefined;
  return () => {
    // The sum works as a version number, because none of its terms ever decreases.
    const version = engine.tables.size + unknownFields.version + (releases?.version ?? 0);
    if (cached === undefined || version !== known)
      cached = compute(currentSchema({ ...settings, definitions: definitionsOf(engine) }));
    known = version;
    return cached;
  };
}
