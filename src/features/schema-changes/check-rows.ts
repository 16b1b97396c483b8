// The checks of stored values that a store runs before it writes anything. All throw `SchemaIncompatible`.

import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS, TimeSlice } from '../../platform/scheduling/time-slices.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { entryDecoder, logReadOptions } from '../encoding/stored-batches.js';
import type { LoadedState } from '../snapshots/snapshot-loader.js';
import { hasNewCodecs } from './codec-changes.js';
import type { CodecCheck } from './codec-check.js';
import { checkMigratedEvents, migratedEventTypes } from './migrated-events.js';
import { checkMigratedRows, type MigratedSettings } from './migrated-rows.js';

type Settings = MigratedSettings & { readonly codecCheck: CodecCheck };

export type CheckedParts = ProjectionParts & { readonly settings: Settings };

/**
 * Checks the current rows of a store. Yields before each step.
 *
 * @param needsUpgrade true to leave the migrated rows to the last transaction of the upgrades
 */
export function* checkRows(parts: CheckedParts, needsUpgrade = false): Generator<undefined> {
  yield* parts.settings.codecCheck.checkRows(parts);
  if (!needsUpgrade) yield* checkMigratedRows(parts.engine, parts.settings);
}

/** Checks the rows of a snapshot, before they replace those of a store or begin a log. */
export async function checkLoadedRows({ engine, releases }: LoadedState, settings: Settings): Promise<void> {
  for await (const _ of inSlices(settings.codecCheck.checkTables(engine), SLICE_MS, platform));
  for await (const _ of inSlices(checkMigratedRows(engine, { ...settings, releases }), SLICE_MS, platform));
}

/**
 * Reads the whole log if a field has a new custom codec or an event type a new step, since opening has read only the
 * newest batches.
 */
export async function checkPastValues(
  { settings }: CheckedParts,
  log: ReadableLog,
  hasCheckedCodecs: boolean,
): Promise<void> {
  const { releases } = settings;
  const written = releases?.found.newest;
  const codecs = hasCheckedCodecs ? [] : (releases?.own.writer?.codecs ?? []);
  const hasSteps = [...settings.events.values()].some(({ migrations }) => migrations.length > 0);
  if (written === undefined || (codecs.length === 0 && !hasSteps) || log.floor > log.head) return;
  const current = currentSchema(settings);
  const mapping = SchemaMapping.of(written, current);
  const migrated = migratedEventTypes(mapping, settings.events);
  if (migrated.size === 0 && !hasNewCodecs(mapping, codecs)) return;
  const { skippedEvents: _, ...options } = logReadOptions(settings, log, current);
  const decode = entryDecoder(options);
  const slice = new TimeSlice(platform);
  for await (const entry of log.read(log.floor)) {
    try {
      checkMigratedEvents(decode(entry), migrated);
    } catch (error) {
      // Any other batch that cannot be converted fails only the reads that need it.
      if (error instanceof MemoirError && (error.reason === 'CodecChanged' || error.reason === 'MigratedRowInvalid'))
        throw error;
    }
    if (slice.isDue()) await slice.pause();
  }
}
