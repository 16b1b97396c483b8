import * as t from 'io-ts';

import { projection, table, type MemoirError } from '../../../src/entries/index.js';

export const tables = { people: table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' }) };
export const events = { Reminded: t.strict({ text: t.string }) };

/** Options of a store with a clock that the test sets, and a projection that refuses the texts in `refused`. */
export function reminders() {
  const clock = { now: 1000 };
  const errors: MemoirError[] = [];
  const refused = new Set(['bad']);
  const seen = projection({
    name: 'seen',
    events,
    tables: { seen: table(t.strict({ no: t.number, text: t.string }), { primaryKey: 'no' }) },
    on: {
      Reminded(tx, { data: { text } }) {
        if (refused.has(text)) throw new Error(`no ${text}`);
        tx.seen.insert({ no: tx.seen.size, text });
      },
    },
  });
  const onError = (error: unknown) => void errors.push(error as MemoirError);
  const definitions = { tables, events, projections: [seen], onError } as const;
  const manual = { ...definitions, clock: () => clock.now, timers: 'manual' } as const;
  return { clock, errors, refused, definitions, manual };
}

/** The texts of all events so far, in their order. */
export function textsOf(store: { now(): { readonly seen: { scan(): Iterable<{ text: string }> } } }): string[] {
  return Array.from(store.now().seen.scan(), ({ text }) => text);
}
