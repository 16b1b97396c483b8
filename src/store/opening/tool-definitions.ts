// The command line gets its definitions from a module that may export only a part of the program. Rows that it wrote
// with those would skip the program's folds and constraints, and opening would record a release that nobody deployed.

import { definitionDigest } from '../../codecs/schema-history/digests.js';
import { currentIn } from '../../codecs/schema-history/listed-release.js';
import type { Releases } from '../../codecs/schema-history/releases.js';
import { allIdentities, type SchemaHistory } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { systemTable } from '../../codecs/schema/table-roles.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { newestStoredSchema } from '../../snapshots/encoding/log-history.js';
import { pendingUpgrades } from '../../releases/data-upgrades/pending-upgrades.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { currentProjections, isCurrentIn } from '../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../platform/errors.js';
import { DependencyRecord } from '../../projections/building/dependency-record.js';
import type { FullParts } from '../full-parts.js';

/**
 * Refuses a command that writes, unless the log is empty or it has the definitions of the log's last writer. A store
 * that is behind the other stores of its set may also be opened with their current release. Call it before any write.
 *
 * @throws `DefinitionInvalid`
 */
export async function checkToolDefinitions(parts: FullParts, log: ReadableLog): Promise<void> {
  const { isWritingTool, releases, releaseOrder } = parts.settings;
  if (!isWritingTool || log.head === 0) return;
  const { own } = releases!;
  const written = await newestStoredSchema(log);
  const ofSchema = written === undefined ? [] : schemaDifferences(written, own);
  const current = releaseOrder && currentIn(releaseOrder.listed);
  if (ofSchema.length > 0 && current !== undefined && schemaDifferences(current, own).length === 0) return;
  const differences = new Set([
    ...ofSchema,
    ...projectionDifferences(parts),
    ...pendingUpgrades(parts).map(({ name }) => `adds the upgrade ${name}`),
    ...(written?.writer === undefined ? [] : newDefaults(releases!)),
  ]);
  if (differences.size === 0) return;
  const message =
    '--definitions must be those of the release that last wrote the log, but the module ' +
    `${[...differences].join('; ')}. Export all that this release passes to openStore, such as \`projections\` and ` +
    '`migrate`. If the module is a new release, let the program open the store first';
  throw new MemoirError('DefinitionInvalid', message);
}

function schemaDifferences(written: StoreSchema, own: StoreSchema): readonly string[] {
  // The first versions of memoir recorded no constraints and upgrades.
  const theirs = partsOf(written);
  const ours = partsOf(written.writer === undefined ? { tables: own.tables, events: own.events } : own);
  return [...new Set([...theirs.keys(), ...ours.keys()])]
    .filter((part) => theirs.get(part) !== ours.get(part))
    .map((part) => `${ours.has(part) ? (theirs.has(part) ? 'changes' : 'adds') : 'lacks'} ${part}`);
}

/** A text to compare for each part of a release, by its description. */
function partsOf({ tables, events = [], writer }: StoreSchema): ReadonlyMap<string, string> {
  const parts = new Map<string, string>();
  for (const table of tables.filter((one) => systemTable(one) === undefined))
    parts.set(`the table ${table.name}`, `${definitionDigest(table)} ${table.primaryKey.join()}`);
  for (const type of events) parts.set(`the event type ${type.name}`, definitionDigest(type));
  for (const one of writer?.constraints ?? []) {
    const noun = one.target === undefined ? 'unique index' : 'reference';
    parts.set(`the ${noun} ${one.table}.${one.name}`, JSON.stringify(one));
  }
  for (const name of writer?.upgrades ?? []) parts.set(`the upgrade ${name}`, '');
  return parts;
}

function projectionDifferences({ settings, allMetadata }: FullParts): readonly string[] {
  const { sequences } = allMetadata.at(-1)!;
  const { projections } = settings;
  const missing = currentProjections(sequences).filter((name) => !projections.some((one) => one.name === name));
  const stale = projections.filter((one) => {
    // Other dependencies are compared with the schema, or include source text, which differs between builds.
    const change = new DependencyRecord(one, settings).changeSince(sequences);
    return !isCurrentIn(sequences, one) || (change?.kind === 'options' && change.forbidsUse);
  });
  return [
    ...missing.map((name) => `lacks the projection ${name}`),
    ...stale.map(({ name }) => `would rebuild the projection ${name}`),
  ];
}

/** A log keeps the first default of a field for good. A module may leave out those that it has recorded. */
function newDefaults(releases: Releases): readonly string[] {
  const defaultsIn = (history: SchemaHistory) =>
    allIdentities(history).flatMap(({ name, defaults = [] }) => defaults.map((one) => ({ name, ...one })));
  const recorded = defaultsIn(releases.found.history);
  return defaultsIn(releases.of().history)
    .filter((one) => !recorded.some((other) => equalPlain(one, other)))
    .map(({ name }) => `adds a default for ${name}`);
}
