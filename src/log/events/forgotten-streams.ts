// A batch forgets an event stream by deleting its row in `STREAMS_TABLE`. The stream's last position goes with it.

import { EVENTS_TABLE, STREAMS_TABLE } from '../../codecs/schema/table-roles.js';
import type { AnyBatch } from '../batch.js';
import { omittedFrom, takeBackEvents } from '../format/event-coder.js';
import { hasForgottenStream } from '../system-catalog/streams.js';

/** The streams that a batch forgets. @param prefixes the name prefixes of the streams kept as state */
export function forgottenStreams({ sequences, changes, events }: AnyBatch, prefixes: readonly string[]): string[] {
  if (!hasForgottenStream(sequences)) return [];
  // A stream that begins and is forgotten in the same batch leaves no change.
  const forgotten = new Set<string>();
  for (const { stream, position } of [...events, ...(omittedFrom(events)?.skipped ?? [])])
    if (position === 1 && prefixes.some((prefix) => stream?.startsWith(prefix))) forgotten.add(stream!);
  for (const { table, key, after } of changes) {
    if (table !== STREAMS_TABLE) continue;
    if (after === undefined) forgotten.add(key as string);
    else forgotten.delete(key as string);
  }
  return [...forgotten];
}

/** Sets the last position of each stream to what it was before a batch. */
export function revertStreams(streams: Map<string, number>, batch: AnyBatch): void {
  const forgotten = new Set(forgottenStreams(batch, []));
  for (const { table, before } of forgotten.size > 0 ? batch.changes : []) {
    if (before === undefined || (table !== STREAMS_TABLE && table !== EVENTS_TABLE)) continue;
    const stream = before['stream'] as string;
    const last = table === STREAMS_TABLE ? (before['floor'] as number) - 1 : (before['position'] as number);
    if (forgotten.has(stream) && last > (streams.get(stream) ?? 0)) streams.set(stream, last);
  }
  takeBackEvents(streams, batch.events);
}
