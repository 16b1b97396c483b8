// Decides whether batches can bring a copy of tables up to date. Used by subscriptions and mirrors.
//
// That requires that the copy is a state of this history (`isInHistory`), that its rows still decode to the same values
// (`tableVersions`), and that no later batch changed rows without listing the changes (`tablesOutdatedBy`).

import {
  currentSchema,
  type CurrentSchema,
  type CurrentTableSchema,
} from '../../../codecs/evolution/current-schema.js';
import { definitionDigest, digestOf } from '../../../codecs/schema-history/digests.js';
import { defaultText, notesOf } from '../../../codecs/schema-history/field-notes.js';
import { ResolvedDefinition, rootIdentityOf } from '../../../codecs/schema-history/resolved-definition.js';
import type { Identity } from '../../../codecs/schema-history/schema-history.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import type { StoreParts } from '../../../core/store-parts.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../../log/batch.js';
import { erasedTables } from '../../../log/erasure/erasure-batch.js';
import type { Position } from '../../../log/position.js';
import { streamFloor } from '../../../log/streams/cursor.js';
import { correctionOffset } from '../../../log/system-catalog/erasures.js';
import { platform } from '../../../platform/platform.js';
import { definitionsOf } from '../../../engine/tables/engine-definitions.js';
import { DependencyRecord } from '../../../projections/building/dependency-record.js';
import { derivedTablesOf, rebuiltBy, withReaders } from '../../../projections/building/projection-versions.js';
import { codeOf } from '../../../projections/definition/fold-indexes.js';
import type { ProjectionDefinition } from '../../../projections/definition/projection.js';
import type { ProjectionParts } from '../../../projections/projections-feature.js';
import { readBatch } from '../../consumers/consumer-lag.js';

/** The public methods of a store that `isInHistory` needs. */
export interface History {
  readonly lineage: string;
  readonly head: number;
  lastBatch(): { readonly at: number } | undefined;
}

interface TimedPosition extends Position {
  /** The time of its batch, if that is known. */
  readonly at: number | undefined;
}

/** Digests of the definitions that determine how a table's rows are read. */
export interface TableVersion {
  /** Changes when stored rows read differently: with a migration step, a default, a rename or a drop. */
  readonly rows: string;
  /** Also changes with the rest of the definition, since an older release leaves out the fields that it lacks. */
  readonly definition: string;
  /** True for a projection's table without migration steps. Its new rows arrive as the changes of a rebuild. */
  readonly isRebuilt: boolean;
}

/** An id for each open store. */
const openings = new WeakMap<object, string>();

const NONE: readonly string[] = [];

/**
 * Whether the retained batches lead from `state` to the store's current state. Undefined if the offsets fit, but there
 * is no timestamp to confirm that the history is the same.
 *
 * @param floor the oldest batch that the reader can get
 * @param timeOf reads the time of a batch; undefined if retention has deleted the batch in the meantime
 */
export async function isInHistory(
  store: History,
  { lineage, offset, at }: TimedPosition,
  floor: number,
  timeOf: (offset: number) => Promise<number | undefined>,
): Promise<boolean | undefined> {
  if (lineage !== store.lineage || offset > store.head || offset + 1 < floor) return false;
  if (offset < floor || at === undefined) return undefined;
  if (offset === store.head) return at === store.lastBatch()?.at;
  const found = await timeOf(offset);
  return found === undefined ? undefined : found === at;
}

/** `isInHistory` for a subscription. It opens no stream, which would warn about rows that the subscriber never gets. */
export function isInLog(parts: StoreParts, store: History, state: TimedPosition): Promise<boolean | undefined> {
  const timeOf = async (offset: number) => (await readBatch(parts, offset))?.at;
  return isInHistory(store, state, streamFloor(parts.streams.source), timeOf);
}

export function tableVersions(parts: ProjectionParts): ReadonlyMap<string, TableVersion> {
  const schema = currentSchema({ ...parts.settings, definitions: definitionsOf(parts.engine) });
  const projections = projectionsOf(parts);
  return new Map(
    schema.tables.map((table) => {
      const projection = projections.find(({ tables }) => tables.has(table.name));
      // A projection's shapes are in the digest, because a rebuild emits no deletes for rows that no longer fit.
      const derived = projection === undefined ? [] : derivedTablesOf(projection, projections);
      const shapes = schema.tables.filter(({ name }) => derived.includes(name)).map(definitionDigest);
      const rows = digestOf(JSON.stringify([table.version, conversionsOf(table, schema), shapes]));
      const folds = projection && [projection.version, new DependencyRecord(projection, parts.settings).entries];
      const defaults = [...notesOf(table.row, table.name).values()].flatMap((notes) => defaultText(notes) ?? []);
      // Migration code is in the digest, because fixing a step changes rows that no snapshot has stored yet.
      const steps = table.upcasts.map(codeOf);
      const opening = parts.settings.isFollower === true || hasNewerDefault(table, schema) ? openingOf(parts) : '';
      const all = [rows, definitionDigest(table), table.primaryKey, defaults, folds, steps, opening];
      const definition = digestOf(JSON.stringify(all));
      return [table.name, { rows, definition, isRebuilt: projection !== undefined && steps.length === 0 }];
    }),
  );
}

/** The tables that a batch erased from or rebuilt. */
export function tablesOutdatedBy(parts: ProjectionParts, batch: AnyBatch): readonly string[] {
  if (batch.sequences === undefined) return NONE;
  const { tables } = parts.engine;
  const erased = erasedTables(batch);
  // Another release may know a table under another name.
  const isUnknown = (name: string): boolean => !tables.has(name) && !name.startsWith('memoir.');
  if (correctionOffset(batch.sequences) !== undefined || erased.some(isUnknown)) return [...tables.keys()];
  const rebuilt = rebuiltBy(batch);
  if (rebuilt === undefined) return erased;
  const projections = withReaders(projectionsOf(parts), ({ name }) => name === rebuilt);
  return [...erased, ...projections.flatMap((one) => [...one.tables.keys()])];
}

/** The first change whose result differs from the store's current row. */
export function firstStale({ views }: StoreParts, changes: readonly AnyChange[]): AnyChange | undefined {
  const view = views.open('a late acknowledgement');
  const rowOf = ({ table, key }: AnyChange): unknown =>
    view.state.tables.get(table)!.rowByKey(tupleOf(key), view.version);
  try {
    return changes.find((change) => !equalPlain(rowOf(change), change.after));
  } finally {
    view.close();
  }
}

function projectionsOf({ projector, log }: ProjectionParts): readonly ProjectionDefinition[] {
  return projector?.definitionsAt(log.head) ?? [];
}

/**
 * An id that changes whenever the state is rebuilt or reloaded. An asynchronous projection can then have different
 * rows at the same offset, if batches were erased or parked.
 */
function openingOf({ log }: ProjectionParts): string {
  return `${openings.getOrInsertComputed(log, platform.lineage)} ${log.historyChanges.restores}`;
}

/** Whether a newer release added a default. Rows that this release writes get it only when the store is reopened. */
function hasNewerDefault(table: CurrentTableSchema, schema: CurrentSchema): boolean {
  const resolved = schema.releases && ResolvedDefinition.of(table, 'tables', schema.releases.of(schema));
  return resolved?.optionalWithDefault.some((field) => !resolved.omitsOnPurpose(field)) === true;
}

/** Serializes the renames, drops and defaults that any release, even a rolled-back one, has applied to a table. */
function conversionsOf({ name }: CurrentTableSchema, schema: CurrentSchema): string {
  const root = schema.releases && rootIdentityOf(name, 'tables', schema.releases.of(schema));
  const converted = (field: Identity): readonly Identity[] => {
    const isConverted = field.ids.length > 1 || field.dropped !== undefined || field.defaults !== undefined;
    return [...(isConverted ? [field] : []), ...(field.fields ?? []).flatMap(converted)];
  };
  const all = [root?.ids[0] ?? name, ...(root?.fields ?? []).flatMap(converted)];
  return JSON.stringify(all, ['ids', 'dropped', 'defaults', 'copy', 'value']);
}
