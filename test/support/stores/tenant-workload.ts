import * as t from 'io-ts';

import { commandOn } from '../../../src/entries/commands.js';
import { effects, schedule, table } from '../../../src/entries/index.js';
import { sessionTables } from '../../../src/entries/server.js';

export const TAKEOVER_MS = 2000;

export const tables = { notes: table(t.strict({ id: t.string, runs: t.number }), { primaryKey: 'id' }) };
const events = { Due: t.strict({ id: t.string }) };
const command = commandOn(tables, events);
const allow = () => true;

export const commands = {
  /** Counts its runs, so that a second one shows. */
  add: command(t.string, (tx, id) => void tx.notes.put({ id, runs: (tx.notes.get(id)?.runs ?? 0) + 1 }), { allow }),
  remind: command(
    t.strict({ id: t.string, ms: t.number }),
    (tx, { id, ms }) => {
      schedule(tx, 'Due', { id }, { at: tx.at + ms, stream: 'reminders' });
    },
    { allow },
  ),
};

/** The options of all stores. `deliver` gets `STORE ID KEY` for each reminder. */
export function definitions(deliver: (line: string) => unknown) {
  const mails = effects({
    name: 'mails',
    events,
    on: { Due: async ({ data }, { store, key }) => void (await deliver(`${store} ${data.id} ${key}`)) },
  });
  return { tables: { ...tables, ...sessionTables() }, events, effects: [mails], environment: 'test' };
}
