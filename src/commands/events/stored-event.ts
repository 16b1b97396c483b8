import type { EventDefinition } from '../../codecs/definitions/event.js';
import { nameOfId } from '../../codecs/schema-history/schema-history.js';
import { cloneData, setOwn } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import type { AnyEvent } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import { refusal, type EventDefinitions } from './emitted-events.js';
import type { EventOrigin } from '../../codecs/evolution/migration-steps.js';

/** The prefix of the stored error of a timer or delivery that was parked because the release lacks a definition. */
export const LEFT_PREFIX = 'left to another release: ';

/** An event as it is stored in a row. */
interface StoredEvent extends Pick<AnyEvent, 'stream' | 'position'>, EventOrigin {
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
  readonly version: number;
}

/**
 * A stored event, converted to the present definition of its type: a program may have changed that since.
 *
 * @throws `EventUnknown` if the type no longer exists, `EventInvalid` if the data do not fit
 */
export function storedEvent(events: EventDefinitions, row: StoredEvent): AnyEvent {
  const { stream, position } = row;
  const [type, definition] = definitionOf(events, row.type);
  try {
    const data = definition.normalize(presentData(definition, row), new TraversalLimits('EventInvalid'));
    return { type, data: data as AnyEvent['data'], stream, position };
  } catch (error) {
    throw refusal(type, error);
  }
}

function definitionOf(events: EventDefinitions, type: string): readonly [string, EventDefinition] {
  const present = events.get(type);
  if (present !== undefined) return [type, present];
  const renamed = [...events].find(([, { aliases }]) => aliases.includes(type));
  if (renamed !== undefined) return renamed;
  const event = nameOfId(type);
  const advice = events.has(event)
    ? 'the present type of that name is another one'
    : 'define it, unless it was dropped';
  throw new MemoirError('EventUnknown', `the store no longer has the event type ${show(event)}: ${advice}`, { event });
}

/** Converts data as when a log is read: older versions by migration steps, the current one by field options. */
function presentData({ shape, migrations }: EventDefinition, { data, version, at, meta }: StoredEvent): unknown {
  if (version <= migrations.length)
    return migrations
      .slice(version - 1)
      .reduce<unknown>((older, step) => step(older as typeof data, { at, meta: cloneData(meta) }), cloneData(data));
  if (shape.kind !== 'record') return data;
  const current: Record<string, unknown> = {};
  for (const { name, aliases = [], fallback } of shape.fields) {
    const stored = [name, ...aliases].find((one) => Object.hasOwn(data, one));
    const value = stored === undefined ? fallback : data[stored];
    if (value !== undefined) setOwn(current, name, value);
  }
  return current;
}
