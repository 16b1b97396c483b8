// A cluster activates a new release only when that can fire all waiting timers. The leader decides this before it
// proposes the activation, so the outcome of an entry does not depend on it.

import { eventRowConverter } from '../../codecs/evolution/event-rows.js';
import { hasSeenRepeats } from '../../codecs/schema-history/carried-note.js';
import { TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import { unlessIncompatible } from '../../features/release-order/refused-release.js';
import type { MachineSetup } from '../../features/state-machines/machine-setup.js';
import type { TimerRow } from '../../features/timers/timer-row.js';
import { UnknownTables } from '../../log/format/unknown-tables.js';
import { StrandedWork, timerWork, waitingRows } from './waiting-work.js';

/** Returns a function that describes a timer of the active machine which the next release cannot fire, if any. */
export function strandedTimerSearch(active: MachineSetup, next: MachineSetup): (now: number) => string | undefined {
  const state = { engine: active.timers.parts.engine, unknown: new UnknownTables() };
  const passed = new WeakSet<TimerRow>();
  return (now) =>
    // The trial conversion reports definitions that do not fit.
    unlessIncompatible(() => {
      if (active.timers.next() === Infinity) return undefined;
      const { mapping, hasKnownSchema } = next.hosted.conversionFrom(active.hosted.schema);
      const { releases } = mapping.current;
      // A rollback parks such timers, until a release can fire them.
      if (hasKnownSchema && hasSeenRepeats(releases!) !== false) return undefined;
      const convert = eventRowConverter(mapping, TIMERS_TABLE);
      const stranded = new StrandedWork({ drop: [], releases });
      for (const row of waitingRows(state, TIMERS_TABLE) as Iterable<TimerRow>) {
        if (passed.has(row)) continue;
        stranded.add(timerWork(convert({ row, unknown: [] }).row as TimerRow, now, next.timers.parts.settings));
        const [problem] = stranded.problems;
        if (problem !== undefined) return `${problem}. ${ADVICE}`;
        passed.add(row);
      }
      return undefined;
    });
}

const ADVICE =
  'Keep what the timer needs in the release, let it fire, or cancel it with `unschedule` in a command of the active ' +
  'release';
