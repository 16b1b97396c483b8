import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import type { SchemaReaders } from '../../codecs/evolution/schema-readers.js';
import { isFlatRecord } from '../../codecs/shapes/shape.js';
import { freezePlain } from '../../codecs/values/plain-data.js';
import { lockDates } from '../../codecs/values/read-only-dates.js';
import type { RowGuards } from '../../codecs/values/row-guards.js';
import type { AnyBatch } from '../../log/batch.js';
import { guardChanges } from '../../log/batches/defensive-copies.js';

interface GuardSettings {
  readonly rules: RowGuards;
  readonly development: boolean;
  readonly current: CurrentSchema;
}

/** Returns a function like `guardBatch`, for what these readers decode. In development, it also freezes the content. */
export function decodedGuard(readers: SchemaReaders, settings: GuardSettings): (batch: AnyBatch) => void {
  const { development, rules } = settings;
  const flat = flatEventTypes(readers, settings.current);
  return ({ meta, changes, events }) => {
    const { readOnlyDates, version } = rules;
    if (readOnlyDates) lockDates(meta);
    // Development mode freezes whole changes instead of their rows.
    if (development) for (let i = 0; i < changes.length; i++) freezePlain(changes[i], readOnlyDates, version >= 1);
    else if (changes.length > 0) guardChanges(changes, rules);
    for (let i = 0; i < events.length; i++) {
      const event = events[i]!;
      if (flat.has(event.type)) {
        if (development) Object.freeze(Object.freeze(event).data);
      } else if (development) freezePlain(event, readOnlyDates);
      else if (readOnlyDates) lockDates(event.data);
    }
  };
}

/** The event types whose data have only primitive fields, and are returned as they were decoded. */
function flatEventTypes({ events: readings = [] }: SchemaReaders, { events = [] }: CurrentSchema): Set<string> {
  const types = new Set(events.filter(({ row }) => isFlatRecord(row)).map(({ name }) => name));
  for (const { type, isConverted } of readings) if (isConverted === true) types.delete(type!);
  return types;
}
