import { MemoirError } from '../../platform/errors.js';
import { schemaText, type RowSchema, type StoreSchema } from '../schema/store-schema.js';
import { stillAwaited } from './awaited-handlers.js';
import { digestOf, schemaDigest } from './digests.js';
import { dropNames, isSpent, refuseDropsInValues, renewRetired } from './drop-names.js';
import { decodedDefaultsOf, defaultText, notesOf } from './field-notes.js';
import { ReleaseRecorder, storedShape, type Definition, type Definitions } from './release-recorder.js';
import { emptyHistory, type Release, type SchemaHistory, type SchemaRecord } from './schema-history.js';
import { TextCache } from '../../platform/collections/text-cache.js';
import { freezePlain } from '../values/plain-data.js';

/** The result of `addRelease`: the schema history, and the added release's place in it. */
export interface RecordedRelease extends SchemaRecord {
  /** The first release with the same tables and event types. */
  readonly firstWithSchema: number;
}

const results = new TextCache<RecordedRelease>();
const historyTexts = new WeakMap<SchemaHistory, string>();

/**
 * Adds a release to a copy of a history. One that is there already changes nothing, unless it defines a name that has
 * been dropped since. The result is frozen, since stores with equal histories and definitions share it.
 *
 * @param isIncomplete true if the log has files whose schemas the history may lack
 * @throws `SchemaIncompatible` if a later release has merged two names that this one defines
 */
export function addRelease(before: SchemaHistory, definitions: Definitions, isIncomplete = false): RecordedRelease {
  const {
    tables,
    events = [],
    drop,
    retired,
    handlers,
    awaited,
    nodeRelease,
    isInferred,
    prefersOwnNames,
  } = definitions;
  const flags = [isInferred, prefersOwnNames, isIncomplete];
  const notes = [...tables, ...events].map((one) => [optionsOf(one), ...decodedDefaultsOf(one)]);
  const options = [notes, drop, retired, handlers, awaited, nodeRelease, flags];
  const history = historyTexts.getOrInsertComputed(before, () => JSON.stringify(before));
  return results.get([history, schemaText(definitions), JSON.stringify(options)].join('\n'), () => {
    const result = activated(before, definitions) ?? withRelease(before, definitions, isIncomplete);
    freezePlain(result);
    return result;
  });
}

/**
 * For the entries of a node of memoir 0.13 or earlier: the release as its activation has recorded it, if it has. This
 * keeps the history equal on all nodes, even if they restart with different aliases, defaults or `drop`.
 */
function activated(history: SchemaHistory, definitions: Definitions): RecordedRelease | undefined {
  const number = definitions.nodeRelease;
  if (number === undefined) return undefined;
  const release = history.releases.findLastIndex((one) => one.number !== undefined);
  const { number: newest = 0, schema, ids = {} } = history.releases[release] ?? {};
  if (newest > number) throw laterRelease(newest, number);
  if (newest < number || schema !== schemaDigest(definitions)) return undefined;
  return { history, ids, release, firstWithSchema: release };
}

function laterRelease(newest: number, own: number): MemoirError {
  const message =
    `the data know release ${newest}, so release ${own} cannot go on with them. Deploy a program with that release, ` +
    'or restore an earlier moment without `laterReleases`';
  return new MemoirError('SchemaIncompatible', message, { reason: 'ReleaseDiffers' });
}

function withRelease(before: SchemaHistory, definitions: Definitions, isIncomplete: boolean): RecordedRelease {
  const { schema, options } = releaseDigests(definitions);
  const { drop = [], retired = [], nodeRelease: number } = definitions;
  const isSame = (one: Release): boolean => one.schema === schema && one.options === options;
  const earlier = number === undefined ? before.releases : [];
  const known = earlier.findLast(isSame);
  // Reuse the ids of an earlier release with this schema, unless there is a `drop`: then names keep their newest ids.
  const recorded = known ?? (drop.length > 0 ? undefined : earlier.findLast((one) => one.schema === schema));
  const copy = JSON.parse(JSON.stringify(before)) as SchemaHistory;
  const recorder = new ReleaseRecorder(copy, definitions, recorded, earlier.findIndex(isSame));
  const { ids, handlers } = recorder.record();
  const isUnchanged = known !== undefined && JSON.stringify(ids) === JSON.stringify(known.ids ?? {});
  const history = isUnchanged ? before : recorder.history;
  if (!isUnchanged) {
    const awaited = known === undefined ? stillAwaited(history, definitions.awaited ?? [], handlers, drop) : [];
    history.releases.push({
      schema,
      ...(options !== undefined && { options }),
      ...(number !== undefined && { number }),
      ...(definitions.isInferred === true && { isInferred: true }),
      ...(Object.keys(ids).length > 0 && { ids }),
      ...(handlers.length > 0 && { handlers }),
      ...(awaited.length > 0 && { awaited }),
    });
  }
  // If this release wrote the log last with an older memoir, keep `needsIds`: that version applies the same aliases.
  const last = before.releases.at(-1);
  if (!isUnchanged && last?.isInferred === true && last.schema === schema && Object.keys(ids).length === 0)
    history.needsIds = before.needsIds;
  const parts = { history, defined: recorder.defined, retired, isIncomplete };
  if (number !== undefined) {
    dropNames(drop, parts);
    return activated(history, definitions)!;
  }
  if (known === undefined) {
    if (drop !== 'all') refuseDropsInValues(drop, parts);
    dropNames(drop === 'all' ? drop : drop.filter((path) => !isSpent(before, path)), parts);
    renewRetired(parts);
  }
  const firstWithSchema = history.releases.findIndex((one) => one.schema === schema);
  return { history, ids, firstWithSchema, release: history.releases.findIndex(isSame) };
}

/**
 * Like `addRelease`, for a release that may have upgrades. Upgrades read the data that the release drops, so the
 * release is first recorded without its `drop`.
 *
 * @param withDrop false while its upgrades are running
 */
export function addUpgradingRelease(
  before: SchemaHistory,
  definitions: Definitions,
  isIncomplete: boolean,
  withDrop = true,
): RecordedRelease {
  const { hasUpgrades = false, drop = [] } = definitions;
  if (!hasUpgrades || drop.length === 0) return addRelease(before, definitions, isIncomplete);
  const beforeDrop = addRelease(before, { ...definitions, drop: [] });
  return withDrop ? addRelease(beforeDrop.history, definitions, isIncomplete) : beforeDrop;
}

/** The digests that identify a release in a history. */
export function releaseDigests(definitions: Definitions) {
  return { schema: schemaDigest(definitions), options: optionsDigest(definitions) };
}

/** Infers a log's history from its schemas, given oldest first. Extends the longest history that they have stored. */
export function inferHistory(schemas: readonly StoreSchema[]): SchemaHistory {
  const recorded = schemas.flatMap(({ record }) => record?.history ?? []);
  let history = recorded.sort((a, b) => a.releases.length - b.releases.length).at(-1) ?? emptyHistory();
  for (const { tables, events, record } of schemas) {
    const digest = schemaDigest({ tables, events });
    if (record === undefined && !history.releases.some(({ schema }) => schema === digest))
      ({ history } = addRelease(history, {
        tables: tables.map(stored),
        events: events?.map(stored),
        isInferred: true,
      }));
  }
  return history;
}

/** Returns a definition as files store it, without aliases and defaults. */
function stored<D extends RowSchema>(definition: D): D {
  return { ...definition, aliases: [], row: storedShape(definition.row) };
}

/** The aliases and defaults of a table or an event type. */
function optionsOf({ name, aliases = [], row }: Definition): readonly unknown[] {
  return [
    ...aliases.map((alias) => [name, alias]),
    ...Array.from(notesOf(row, name), ([path, notes]) => [name + path, notes.aliases ?? [], defaultText(notes)]),
  ];
}

function optionsDigest(definitions: Definitions): string | undefined {
  const { tables, events = [], drop = [], retired, handlers = [] } = definitions;
  const options = [...tables, ...events].flatMap(optionsOf);
  const all = [...options, ...(drop === 'all' ? [true] : new Set(drop)), ...handlers];
  for (const name of new Set(retired)) all.push({ retired: name });
  const texts = all.map((one) => JSON.stringify(one)).sort();
  return texts.length === 0 ? undefined : digestOf(texts.join());
}
