import type { Releases } from '../../codecs/schema-history/releases.js';
import { findIdentity } from '../../codecs/schema-history/schema-history.js';
import { releaseTooOld, show } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import type { SkippedEvents } from '../encoding/skipped-events.js';

export interface SkippedCheckSettings {
  readonly releases: Releases | undefined;
  readonly skippedEvents: SkippedEvents;
  readonly warn: Warn;
}

/** Checks a stream that was read from a position on for events that were skipped. @throws `SchemaIncompatible` */
export type CheckSkipped = (stream: string, from: number) => void;

/**
 * Returns a check that refuses to decide on a stream with events that only a newer release defines. Other undefined
 * event types are not refused, since they may have been removed on purpose.
 */
export function skippedCheck({ releases, skippedEvents, warn }: SkippedCheckSettings): CheckSkipped {
  return (stream, from) => {
    if (releases === undefined) return;
    for (const id of skippedEvents.typesIn(stream, from)) {
      const type = findIdentity(releases.of().history.events, id);
      const event = type?.name ?? id;
      if (type?.dropped !== undefined) continue;
      const reason = `the stream ${show(stream)} has events of the type ${event}, which this release does not define`;
      if (type !== undefined && releases.isNewer(type)) {
        const message =
          `${reason}: it is older than the type, and cannot decide without them. Send the command to the newer ` +
          'release; to ignore such events for good, name the type in `drop`';
        throw releaseTooOld(message, reason, { stream, event });
      }
      const advice = 'Define it, give its name as an alias, or name it in `drop`';
      warn('EventsSkipped', { stream, event }, () => `${reason}, so decisions are made without them. ${advice}`);
    }
  };
}
