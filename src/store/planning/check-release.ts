import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { newestStoredSchema } from '../../features/encoding/log-history.js';
import { releaseWarnings } from '../../features/schema-changes/release-warnings.js';
import { pendingUpgrades } from '../../features/upgrades/pending-upgrades.js';
import type { UpgradeDefinition } from '../../features/upgrades/upgrade.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';

/** Checks a release that is new to a recovered log. Call it before any write. @throws as `checkRelease` */
export async function checkNewRelease(parts: FullParts, log: ReadableLog): Promise<void> {
  if (log.head === 0 || !isNew(parts.settings)) return;
  const written = await newestStoredSchema(log);
  if (written !== undefined) checkRelease(parts.settings, written, pendingUpgrades(parts));
}

/**
 * Warns of likely mistakes in a release, unless it is already in the stored schema history.
 *
 * @param upgrades those that the data still need
 * @throws `SchemaIncompatible` if a state machine would drop what is likely renamed
 */
export function checkRelease(
  settings: FullSettings,
  written: StoreSchema,
  upgrades: readonly UpgradeDefinition[],
): void {
  if (!isNew(settings)) return;
  const { mapping, stored } = comparisonOf(settings, written);
  const found = releaseWarnings(mapping, { stored, upgraded: upgrades.flatMap(({ reads }) => reads) });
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
