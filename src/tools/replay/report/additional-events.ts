import { equalPlain } from '../../../codecs/values/equality.js';
import type { AnyEvent } from '../../../log/batch.js';

export interface AdditionalEvents {
  readonly certain: readonly AnyEvent[];
  /** An event type that the replay emitted more often, where the new events cannot be identified. */
  readonly uncertain: string | undefined;
}

/** Finds the events that only the replay emitted. Corrected events are excluded, or their effects would run twice. */
export function additionalEvents(original: readonly AnyEvent[], replayed: readonly AnyEvent[]): AdditionalEvents {
  const certain = new Set<AnyEvent>();
  let uncertain: string | undefined;
  const originals = Map.groupBy(original, ({ type }) => type);
  for (const [type, events] of Map.groupBy(replayed, (event) => event.type)) {
    const olds = originals.get(type) ?? [];
    if (events.length <= olds.length) continue;
    const rest = new Set(events);
    const unmatched = olds
      .filter((old) => !takeEqual(rest, old))
      .filter((old) => !takeOnlyOne(rest, ({ stream }) => stream === old.stream));
    if (unmatched.length > 0) uncertain ??= type;
    else for (const event of rest) certain.add(event);
  }
  return { certain: replayed.filter((event) => certain.has(event)), uncertain };
}

function takeEqual(events: Set<AnyEvent>, { stream, data }: AnyEvent): boolean {
  for (const event of events) if (event.stream === stream && equalPlain(event.data, data)) return events.delete(event);
  return false;
}

function takeOnlyOne(events: Set<AnyEvent>, matches: (event: AnyEvent) => boolean): boolean {
  const found = [...events].filter(matches);
  return found.length === 1 && events.delete(found[0]!);
}
