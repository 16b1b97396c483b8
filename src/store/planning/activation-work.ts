// A cluster activates a new release only when that can fire all waiting timers, and make all due deliveries. The leader
// decides this before it proposes the activation, so the outcome of an entry does not depend on it.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { eventRowConverter } from '../../codecs/evolution/event-rows.js';
import { hasSeenRepeats } from '../../codecs/schema-history/carried-note.js';
import { schemaDigest } from '../../codecs/schema-history/digests.js';
import { DELIVERIES_TABLE, TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import type { DeliveryRow } from '../../features/effects/outbox-tables.js';
import { unlessIncompatible } from '../../features/release-order/refused-release.js';
import type { MachineSetup } from '../../features/state-machines/machine-setup.js';
import { commandOfTimer, type TimerRow } from '../../features/timers/timer-row.js';
import { UnknownTables } from '../../log/format/unknown-tables.js';
import { deliveryWork, StrandedWork, timerWork, waitingRows, type Work } from './waiting-work.js';

const TIMER_ADVICE =
  'Keep what the timer needs in the release, let it fire, or cancel it with `unschedule` in a command of the active ' +
  'release';
const DELIVERY_ADVICE = 'Keep what the delivery needs in the release, or let the active release finish it';

/** Returns a function that describes waiting work of the active machine which the next release cannot do, if any. */
export function strandedWorkSearch(active: MachineSetup, next: MachineSetup): (now: number) => string | undefined {
  const state = { engine: active.workParts.engine, unknown: new UnknownTables() };
  const { settings } = next.workParts;
  const passed = new WeakSet<Row>();

  function findIn(table: string, workOf: (row: Row) => Work, advice: string): string | undefined {
    const rows = [...waitingRows(state, table)].filter((row) => !passed.has(row));
    if (rows.length === 0) return undefined;
    const { mapping, hasKnownSchema } = next.hosted.conversionFrom(active.hosted.schema);
    const { releases } = mapping.current;
    // A rollback parks such work, until a release can do it. Besides the schema, events of timers need `repeats`, whose
    // earlier names are recorded. Commands and deliveries need handlers, so with an unchanged schema the release counts
    // as new.
    const hasOtherSchema = schemaDigest(mapping.current) !== schemaDigest(mapping.written);
    const hasEarlierRepeats = hasSeenRepeats(releases!) !== false;
    const isLeft = (row: Row): boolean =>
      table === TIMERS_TABLE && commandOfTimer(row as TimerRow) === undefined ? hasEarlierRepeats : hasOtherSchema;
    const convert = eventRowConverter(mapping, table);
    const stranded = new StrandedWork({ drop: [], releases });
    for (const row of rows) {
      if (hasKnownSchema && isLeft(row)) continue;
      stranded.add(workOf(convert({ row, unknown: [] }).row));
      const [problem] = stranded.problems;
      if (problem !== undefined) return `${problem}. ${advice}`;
      passed.add(row);
    }
    return undefined;
  }

  // The trial conversion reports definitions that do not fit.
  return (now) =>
    unlessIncompatible(
      () =>
        findIn(TIMERS_TABLE, (row) => timerWork(row as TimerRow, now, settings), TIMER_ADVICE) ??
        findIn(DELIVERIES_TABLE, (row) => deliveryWork(row as DeliveryRow, settings), DELIVERY_ADVICE),
    );
}
