import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { newestStoredSchema, olderSchemas } from '../../features/encoding/log-history.js';
import { withoutEmptyTables } from '../../features/schema-changes/empty-tables.js';
import type { ReleaseWarning } from '../../features/schema-changes/name-warnings.js';
import { releaseWarnings, type PastReleases } from '../../features/schema-changes/release-warnings.js';
import { pendingUpgrades } from '../../features/upgrades/pending-upgrades.js';
import type { UpgradeDefinition } from '../../features/upgrades/upgrade.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { upgradedTables } from '../../log/system-catalog/upgrade-facts.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';

/** Checks a release that is new to a recovered log. Call it before any write. @throws as `checkRelease` */
export async function checkNewRelease(parts: FullParts, log: ReadableLog): Promise<void> {
  if (log.head === 0 || !isNew(parts.settings)) return;
  const written = await newestStoredSchema(log);
  if (written === undefined) return;
  const past = parts.settings.releases!.own.drop === 'all' ? await pastReleases(parts, log) : undefined;
  const { mapping, found } = compare(parts.settings, written, pendingUpgrades(parts), past);
  report(parts.settings, await withoutEmptyTables(found, mapping, log, parts.settings.codec));
}

/** For an upgrade that was removed from `upgrades`, the log knows only the tables that it read, not the fields. */
async function pastReleases({ settings, allMetadata }: FullParts, log: ReadableLog): Promise<PastReleases> {
  const { upgrades } = settings;
  const unlisted = upgradedTables(allMetadata.at(-1)!.sequences).filter(
    ({ upgrade }) => !upgrades.some(({ name }) => name === upgrade),
  );
  return {
    schemas: await olderSchemas(log),
    wasUpgraded: (table, field) =>
      unlisted.some((one) => one.table === table) || upgrades.some(({ reads }) => reads.includes(table + field)),
  };
}

/**
 * Warns of likely mistakes in a release, unless it is already in the stored schema history.
 *
 * @param upgrades those that the data still need
 * @throws `SchemaIncompatible` if `drop: 'all'` would destroy what is likely renamed
 */
export function checkRelease(
  settings: FullSettings,
  written: StoreSchema,
  upgrades: readonly UpgradeDefinition[],
): void {
  if (isNew(settings)) report(settings, compare(settings, written, upgrades).found);
}

function compare(
  settings: FullSettings,
  written: StoreSchema,
  upgrades: readonly UpgradeDefinition[],
  past?: PastReleases,
) {
  const { mapping, stored } = comparisonOf(settings, written);
  const upgraded = upgrades.flatMap(({ reads }) => reads);
  return { mapping, found: releaseWarnings(mapping, { stored, upgraded, past }) };
}

function report(settings: FullSettings, found: readonly ReleaseWarning[]): void {
  const refusals = found.filter(({ level }) => level === 'refusal');
  if (refusals.length > 0) {
    const reasons = refusals.map(({ message }) => message);
    const { reason, fields } = refusals[0]!;
    throw new MemoirError('SchemaIncompatible', reasons.join('; '), { ...fields, reason, reasons });
  }
  for (const { level, reason, fields, message } of found)
    if (level === 'warning') settings.warn(reason, fields, () => message);
}

/**
 * Maps the previous release to this one, and returns the history before this one. The previous release is the last
 * writer of the log or, in a set of stores, the predecessor in the list of releases.
 */
export function comparisonOf(settings: FullSettings, written: StoreSchema) {
  const { found } = settings.releases!;
  const previous = settings.releaseOrder?.previousIn(found) ?? { schema: written, history: found.history };
  return { mapping: SchemaMapping.of(previous.schema, currentSchema(settings)), stored: previous.history };
}

function isNew({ releases }: FullSettings): boolean {
  return releases !== undefined && releases.of().release >= releases.storedCount;
}
