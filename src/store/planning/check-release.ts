import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { newestStoredSchema, olderSchemas } from '../../features/encoding/log-history.js';
import { releaseWarnings, type PastReleases } from '../../features/schema-changes/release-warnings.js';
import { pendingUpgrades } from '../../features/upgrades/pending-upgrades.js';
import type { UpgradeDefinition } from '../../features/upgrades/upgrade.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import { upgradedTables } from '../../txn/metadata/upgrade-sequences.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';

/** Checks a release that a recovered log does not know. Call it before any write. @throws as `checkRelease` */
export async function checkNewRelease(parts: FullParts, log: ReadableLog): Promise<void> {
  if (log.head === 0 || !isNew(parts.settings)) return;
  const written = await newestStoredSchema(log);
  if (written === undefined) return;
  const past = parts.settings.releases!.own.drop === 'all' ? await pastReleases(parts, log) : undefined;
  checkRelease(parts.settings, written, pendingUpgrades(parts), past);
}

/** Of an upgrade that has left the list, the log knows only the tables. */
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
 * Warns of likely mistakes in a release, unless the history of the data has it.
 *
 * @param upgrades those that the data still need
 * @throws `SchemaIncompatible` if `drop: 'all'` would destroy what is likely renamed
 */
export function checkRelease(
  settings: FullSettings,
  written: StoreSchema,
  upgrades: readonly UpgradeDefinition[],
  past?: PastReleases,
): void {
  if (!isNew(settings)) return;
  const { mapping, stored } = comparisonOf(settings, written);
  const found = releaseWarnings(mapping, { stored, upgraded: upgrades.flatMap(({ reads }) => reads), past });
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
 * How a release relates to the one before it, and the history without it. That one has written the log last. In a set
 * of stores, it is the listed release that this one follows.
 */
export function comparisonOf(settings: FullSettings, written: StoreSchema) {
  const { found } = settings.releases!;
  const previous = settings.releaseOrder?.previousIn(found) ?? { schema: written, history: found.history };
  return { mapping: SchemaMapping.of(previous.schema, currentSchema(settings)), stored: previous.history };
}

function isNew({ releases }: FullSettings): boolean {
  return releases !== undefined && releases.of().release >= releases.storedCount;
}
