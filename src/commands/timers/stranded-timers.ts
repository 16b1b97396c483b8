// A release with neither `events` nor `commands` has no table of timers. It keeps their rows as it does those of any
// table that it does not define, so it can neither fire nor park them.

import { TIMER_KEY, TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import { withUnknownFields } from '../../codecs/values/unknown-fields.js';
import type { Listener } from '../../log/memory/feed.js';
import { lastTimerSerial, TIMERS_SEQUENCE } from '../../log/system-catalog/timers.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { StoredMetadata } from '../../snapshots/encoding/stored-metadata.js';
import type { TimerParts } from './timers-feature.js';

type StrandedTimerParts = TimerParts & { readonly metadata: StoredMetadata };

/** Describes the waiting timers of such a release; undefined if there are none. */
function describeStrandedTimers({ metadata }: StrandedTimerParts): string | undefined {
  const rows = metadata.capture().unknown.rowsOf(TIMERS_TABLE) ?? [];
  const waiting = rows.filter((row) => TIMER_KEY in row && withUnknownFields(row)['parked'] === undefined);
  if (waiting.length === 0) return undefined;
  const others = waiting.length > 1 ? ` and ${waiting.length - 1} more` : '';
  return (
    `the timer ${show(waiting[0]![TIMER_KEY])}${others} cannot fire in this release, which has no \`events\` ` +
    'and no `commands`. Keep them until their timers have fired or are cancelled'
  );
}

/** Reports stranded timers to `onError` once: at opening, or when they arrive from another process or a snapshot. */
export function reportStrandedTimers(parts: StrandedTimerParts): void {
  const { settings, metadata, feed } = parts;
  if (settings.events.size + settings.commands.size > 0) return;
  let checkedSerial = 0;
  let isReported = false;
  const check = (): void => {
    const serial = lastTimerSerial(metadata.sequences);
    if (isReported || serial === checkedSerial) return;
    checkedSerial = serial;
    const message = describeStrandedTimers(parts);
    if (message === undefined) return;
    isReported = true;
    settings.onError(new MemoirError('TimersStranded', message, { reason: 'TimersStranded' }));
  };
  const listener: Listener = { reset: check };
  feed.add(listener);
  metadata.whenStored(
    (sequence) => sequence === TIMERS_SEQUENCE,
    () => (listener.deliver = check),
  );
  check();
}
