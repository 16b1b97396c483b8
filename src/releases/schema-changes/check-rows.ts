// The checks of stored values that a store runs before it writes anything. All throw `SchemaIncompatible`.

import { ValueError } from '../../codecs/bytes/value-error.js';
import type { EventDefinition } from '../../codecs/definitions/event.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { narrowsNumbers } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS, TimeSlice } from '../../platform/scheduling/time-slices.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { entryDecoder, logReadOptions } from '../../snapshots/encoding/stored-batches.js';
import { checkStoredTimes } from '../../constraints/expiry/check-stored-times.js';
import type { LoadedState } from '../../snapshots/snapshot-loader.js';
import { hasNewCodecs } from './codec-changes.js';
import type { CodecCheck } from './codec-check.js';
import { checkMigratedRows, type MigratedSettings } from './migrated-rows.js';

type Settings = MigratedSettings & { readonly codecCheck: CodecCheck };

export type CheckedParts = ProjectionParts & { readonly settings: Settings };

type EventTypes = ReadonlyMap<string, EventDefinition>;

/**
 * Checks the current rows of a store. Yields before each step.
 *
 * @param needsUpgrade true to leave `checkFinalRows` to the last transaction of the upgrades
 */
export function* checkRows(parts: CheckedParts, needsUpgrade = false): Generator<undefined> {
  yield* parts.settings.codecCheck.checkRows(parts);
  if (!needsUpgrade) yield* checkFinalRows(parts.engine, parts.settings, parts.log.lastAt);
}

/** The checks of values that an upgrade may still correct. @param at the time of the newest batch */
export function* checkFinalRows(engine: Engine, settings: MigratedSettings, at: number): Generator<undefined> {
  yield* checkMigratedRows(engine, settings);
  checkStoredTimes(engine, settings.rules, at);
}

/** Checks the rows of a snapshot, before they replace those of a store or begin a log. */
export async function checkLoadedRows({ engine, releases, at }: LoadedState, settings: Settings): Promise<void> {
  for await (const _ of inSlices(settings.codecCheck.checkTables(engine), SLICE_MS, platform));
  for await (const _ of inSlices(checkFinalRows(engine, { ...settings, releases }, at), SLICE_MS, platform));
}

/**
 * Reads the whole log if a field has a new custom codec or has become an integer, or if an event type has a new step,
 * since opening has read only the newest batches.
 */
export async function checkPastValues(
  { settings }: CheckedParts,
  log: ReadableLog,
  hasCheckedCodecs: boolean,
): Promise<void> {
  const { releases } = settings;
  const written = releases?.found.newest;
  const codecs = hasCheckedCodecs ? [] : (releases?.own.writer?.codecs ?? []);
  if (written === undefined || log.floor > log.head) return;
  const current = currentSchema(settings);
  const mapping = SchemaMapping.of(written, current);
  const migrated = migratedEventTypes(mapping, settings.events);
  if (migrated.size === 0 && !hasNewCodecs(mapping, codecs) && !hasNewIntegers(mapping)) return;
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

function hasNewIntegers(mapping: SchemaMapping): boolean {
  const { tables, events = [] } = mapping.current;
  return [...tables.filter(({ isDerived }) => isDerived !== true), ...events].some((now) => {
    const stored = mapping.storedAs(now);
    return (
      stored !== undefined && narrowsNumbers({ writer: mapping.asWritten(stored), reader: mapping.asDefined(now) })
    );
  });
}

/**
 * The event types that have a step which is new to the log, and a Standard Schema that is known to accept its own
 * output. Any other schema may refuse a correct event, since the log has its output and not its input.
 */
function migratedEventTypes(mapping: SchemaMapping, types: EventTypes): EventTypes {
  const migrated = mapping.current.events?.filter((now) => (mapping.storedAs(now)?.version ?? Infinity) < now.version);
  const names = new Set(migrated?.map(({ name }) => name));
  return new Map([...types].filter(([name, { validate }]) => names.has(name) && validate.mayChangeValues === false));
}

/** As `checkMigratedRows`, for the converted events of a batch. @throws `SchemaIncompatible` */
function checkMigratedEvents({ offset, events }: AnyBatch, types: EventTypes): void {
  for (const { type, data } of events) {
    try {
      types.get(type)?.validate(data, new TraversalLimits('RowInvalid'), data);
    } catch (cause) {
      const [path, says] = cause instanceof ValueError ? [cause.path.join('.'), cause.message] : ['', messageOf(cause)];
      const message =
        `after \`migrate\`, an event ${type} at offset ${offset} fails its schema: ${path || 'it'} ${says}. ` +
        'Correct the step, or let the schema accept such events';
      const fields = { event: type, offset, path: path.split('.')[0]!, cause };
      throw new MemoirError('SchemaIncompatible', message, { ...fields, reason: 'MigratedRowInvalid' });
    }
  }
}
