import { ValueError } from '../../codecs/bytes/value-error.js';
import type { EventDefinition } from '../../codecs/definitions/event.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import type { AnyBatch } from '../../log/batch.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';

type EventTypes = ReadonlyMap<string, EventDefinition>;

/**
 * The event types that have a step which is new to the log, and a Standard Schema that is known to accept its own
 * output. Any other schema may refuse a correct event, since the log has its output and not its input.
 */
export function migratedEventTypes(mapping: SchemaMapping, types: EventTypes): EventTypes {
  const migrated = mapping.current.events?.filter((now) => (mapping.storedAs(now)?.version ?? Infinity) < now.version);
  const names = new Set(migrated?.map(({ name }) => name));
  return new Map([...types].filter(([name, { validate }]) => names.has(name) && validate.mayChangeValues === false));
}

/** As `checkMigratedRows`, for the converted events of a batch. @throws `SchemaIncompatible` */
export function checkMigratedEvents({ offset, events }: AnyBatch, types: EventTypes): void {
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
