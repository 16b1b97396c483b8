import type { Releases } from '../../codecs/schema-history/releases.js';
import { findIdentity } from '../../codecs/schema-history/schema-history.js';
import type { OutcomeRules } from '../../core/outcome-rules.js';
import { MemoirError, releaseTooOld, show } from '../../platform/errors.js';
import type { SkippedEvents } from '../../snapshots/encoding/skipped-events.js';

export interface SkippedCheckSettings {
  readonly releases: Releases | undefined;
  readonly skippedEvents: SkippedEvents;
  readonly rules: OutcomeRules;
}

/** Checks a stream that was read from a position on for events that were skipped. @throws `SchemaIncompatible` */
export type CheckSkipped = (stream: string, from: number) => void;

/** Returns a check that refuses to decide on a stream with events that the release neither defines nor has dropped. */
export function skippedCheck({ releases, skippedEvents, rules }: SkippedCheckSettings): CheckSkipped {
  return (stream, from) => {
    if (releases === undefined) return;
    for (const id of skippedEvents.typesIn(stream, from)) {
      const type = findIdentity(releases.of().history.events, id);
      const event = type?.name ?? id;
      if (type?.dropped !== undefined) continue;
      const reason = `the stream ${show(stream)} has events of the type ${event}, which this release does not define`;
      if (type !== undefined && releases.isNewer(type)) {
        const advice = 'Send the command to the newer release, or deploy that again';
        const message = `${reason}: it is older than the type, and cannot decide without them. ${advice}`;
        throw releaseTooOld(message, reason, { stream, event });
      }
      if (rules.version === 0) continue;
      const advice = 'To decide on it, define the type; to ignore such events for good, name it in `drop`';
      throw new MemoirError('SchemaIncompatible', `${reason}. ${advice}`, { reason: 'EventsRetired', stream, event });
    }
  };
}
