// The releases that have written the folders `releases-…`. Never change them.
import * as t from 'io-ts';

import { event, openStore, table, type LogPlan } from '../../../../../src/entries/index.js';
import type { Store } from '../../../../random/model/harness/store-types.js';

const text = t.union([t.string, t.undefined]);
const Paid = t.strict({ sum: t.Int });
const jobs = (fields: t.Props, options = {}) =>
  table(t.strict({ id: t.string, ...fields }), { primaryKey: 'id', ...options });
const renamed = { aliases: ['jobs'], fields: { phone: { aliases: ['tel'] }, level: { default: 1 } } };

export const first = { tables: { jobs: jobs({ tel: text, old: text }) }, events: { Paid } };
/** Renames, adds and drops. */
export const second = {
  tables: { tasks: jobs({ phone: text, level: t.Int, note: text }, renamed) },
  events: { Settled: event(Paid, { aliases: ['Paid'] }) },
  drop: ['tasks.old'],
};
/** Lacks a field of the second one, and keeps its values. */
export const third = { tables: { tasks: jobs({ phone: text, level: t.Int }, renamed) }, events: second.events };

export async function writeReleases(log: LogPlan, erases: boolean): Promise<void> {
  const run = async (release: object, work: (store: Store) => unknown): Promise<void> => {
    await using store = await openStore({ ...(release as typeof first), log });
    await work(store as unknown as Store);
  };
  await run(first, (store) =>
    store.transact((tx) => {
      for (const id of ['a', 'gone']) tx['jobs']!.insert({ id, tel: `tel of ${id}`, old: 'old' });
      tx.emit('Paid', { sum: 1 }, { stream: 's' });
    }),
  );
  await run(second, (store) => store.transact((tx) => tx['tasks']!.insert({ id: 'b', level: 2, note: 'kept' })));
  await run(third, async (store) => {
    await store.transact((tx) => [tx['tasks']!.update('b', { phone: 'phone of b' }), tx['tasks']!.delete('gone')]);
    await store.saveSnapshot();
    if (erases) await store.erase({ table: 'tasks', key: 'gone' });
  });
}
