import * as t from 'io-ts';

import { openStore, schedule, table } from '../../../../src/entries/index.js';
import type { LogPlan } from '../../../../src/entries/log.js';

export const timerOptions = {
  tables: { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) },
  events: { Rang: t.strict({ no: t.number }) },
  timers: 'manual',
  stateHash: true,
} as const;

/** A batch before the first timer, timers that have fired, repeat and are parked, and one after the snapshot. */
export async function writeTimers(log: LogPlan): Promise<void> {
  const store = await openStore({ ...timerOptions, log, clock: () => 1000, onError: () => undefined });
  await store.transact((tx) => tx.notes.insert({ id: 'n1' }));
  await store.transact((tx) => {
    schedule(tx, 'Rang', { no: 1 }, { at: 100, stream: 'bell' });
    schedule(tx, 'Rang', { no: 2 }, { at: 200, key: 'repeats', stream: 'bell', repeat: 5000, meta: { by: 'ada' } });
    schedule(tx, 'Rang', { no: 3 }, { at: 300, key: 'parked', repeat: 'nightly' });
  });
  await store.fireTimers();
  await store.saveSnapshot();
  await store.transact((tx) => schedule(tx, 'Rang', { no: 4 }, { at: 4000, stream: 'bell' }));
  await store.close();
}
