import {
  CLUSTER_GENERATION,
  decodePositions,
  encodePositions,
  positionOf,
  type ConsumerPosition,
  type ConsumerRecord,
  type ConsumerRecords,
} from '../../../store/facade.js';
import type { HistoryEnd } from './messages.js';

/** A record with `isNew` is no position yet. It says where `from: 'now'` starts for a name that nobody has read. */
type StoredRecord = ConsumerRecord & { readonly isNew?: true };

export function recordsIn(text: string): ConsumerRecords {
  return byName(storedIn(text).filter(({ isNew }) => isNew !== true));
}

export function startsIn(text: string): ConsumerRecords {
  return byName(storedIn(text).filter(({ isNew }) => isNew === true));
}

function storedIn(text: string): readonly StoredRecord[] {
  return (text === '' ? [] : decodePositions(new TextEncoder().encode(text))) as readonly StoredRecord[];
}

function byName(records: readonly ConsumerRecord[]): ConsumerRecords {
  return new Map(records.map((record) => [record.name, record]));
}

export function startRecord(name: string, { lineage, head }: HistoryEnd): StoredRecord {
  return { ...unownedRecord({ name, lineage, offset: head, maxBytes: Infinity, maxAgeMs: Infinity }), isNew: true };
}

export function textOfRecords(records: Iterable<ConsumerRecord>): string {
  const all = [...records];
  return all.length === 0 ? '' : new TextDecoder().decode(encodePositions(all));
}

/** A record that no reader owns. */
export function unownedRecord(position: ConsumerPosition): ConsumerRecord {
  return { ...positionOf({ ...position, generation: CLUSTER_GENERATION }), generation: CLUSTER_GENERATION };
}
