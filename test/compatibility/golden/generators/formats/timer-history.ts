import * as t from 'io-ts';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { openStore, schedule, table } from '../../../../../src/entries/index.js';
import type { LogPlan } from '../../../../../src/entries/log.js';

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

const tables = {
  people: table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' }),
  greetings: table(t.strict({ no: t.number, text: t.string }), { primaryKey: 'no' }),
};

const greet = commandOn(tables)(
  t.strict({ person: t.string, name: t.string }),
  (tx, { person, name }) => {
    if (person === 'rejected') throw new Rejection('Unknown', 'nobody has this id');
    if (person === 'parked') throw new Error('a bug');
    tx.greetings.insert({ no: tx.greetings.size, text: name });
  },
  { personal: { table: 'people', key: 'person', fields: { name: 'someone' } } },
);

export const commandTimerOptions = { tables, commands: { greet }, timers: 'manual', stateHash: true } as const;

/** Timers whose command has run, was rejected, has failed and repeats, and one after the snapshot. */
export async function writeCommandTimers(log: LogPlan): Promise<void> {
  const store = await openStore({ ...commandTimerOptions, log, clock: () => 1000, onError: () => undefined });
  await store.transact((tx) => {
    tx.people.insert({ id: 'p1', name: 'Ada' });
    for (const key of ['ran', 'rejected', 'parked']) schedule(tx, greet, { person: key, name: key }, { at: 100, key });
    schedule(tx, greet, { person: 'p2', name: 'Bob' }, { at: 200, key: 'repeats', repeat: 5000 });
  });
  await store.fireTimers();
  await store.saveSnapshot();
  await store.transact((tx) => schedule(tx, greet, { person: 'p1', name: 'Countess' }, { at: 4000, key: 'waits' }));
  await store.close();
}
