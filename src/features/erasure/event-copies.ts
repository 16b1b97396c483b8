import type { Row } from '../../codecs/definitions/index-definition.js';
import { EVENTS_TABLE } from '../../codecs/evolution/event-rows.js';
import { DELIVERIES_TABLE, type DeliveryRow } from '../effects/outbox-tables.js';
import { STREAMS_TABLE, type EventRow } from '../events/stream-state/stream-tables.js';
import type { DataScrubber, Origin } from './data-scrubber.js';

/** The tables of the store that have copies of events, or the names of their streams. They are erased like the log. */
export const EVENT_COPIES: ReadonlySet<string> = new Set([DELIVERIES_TABLE, EVENTS_TABLE, STREAMS_TABLE]);

/** Returns the same row if it has no erased value. Its key changes if it has an old text. */
export function scrubbedCopy(table: string, row: Row, scrubber: DataScrubber, origin: Origin): Row {
  const fields = {
    // Deliveries of a stream stay in order, under its new name.
    stream: scrubber.everywhere.replace(row['stream']),
    ...(table !== STREAMS_TABLE && fieldsOfEvent(row as EventRow, scrubber, origin)),
    ...(table === DELIVERIES_TABLE && fieldsOfDelivery(row as DeliveryRow, scrubber)),
  };
  const changed = Object.entries(fields).filter(([name, value]) => value !== row[name]);
  if (changed.length === 0) return row;
  const entries = Object.entries({ ...row, ...Object.fromEntries(changed) });
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

function fieldsOfEvent(row: EventRow, scrubber: DataScrubber, origin: Origin): Row {
  const { type, version, data, meta, stream, position, id } = row;
  return {
    data: scrubber.event({ type, data, stream, position }, origin, version).data,
    meta: scrubber.meta(meta, origin),
    id: scrubber.everywhere.isIn(id) ? undefined : id,
  };
}

function fieldsOfDelivery({ key, parked }: DeliveryRow, { everywhere }: DataScrubber): Row {
  return {
    // After the effect, the time and the place comes the id of the batch.
    key: key.replace(/(?<=^(?:[^:]*:){3}).*/s, (id) => everywhere.replace(id)),
    parked: everywhere.replace(parked),
  };
}
