import * as t from 'io-ts';

import { table, type DurableStore } from '../../../../../src/entries/index.js';

export const streamOptions = {
  tables: { people: table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' }) },
  events: { Mailed: t.strict({ to: t.string, n: t.number }) },
  streamsAsState: ['mail-'],
};

type Store = DurableStore<typeof streamOptions.tables, typeof streamOptions.events>;

/** Leaves the events 2 to 4 in the stream `mail-1`, and none in `mail-2`, with a snapshot after the third. */
export async function writeStreams(store: Store, erases: boolean): Promise<void> {
  const mail = (stream: string, n: number) =>
    store.transact((tx) => tx.emit('Mailed', { to: 'ada@example.org', n }, { stream }), { meta: { actor: 'cron' } });
  await store.transact((tx) => tx.people.insert({ id: 'p1', email: 'ada@example.org' }));
  for (const n of [1, 2, 3]) await mail('mail-1', n);
  await mail('mail-2', 1);
  await store.transact((tx) => tx.stream('mail-1').truncate(2));
  await store.saveSnapshot();
  await mail('mail-1', 4);
  await store.transact((tx) => tx.stream('mail-2').delete());
  if (erases) await store.erase({ table: 'people', key: 'p1' }, { fields: { email: 'gone' } });
}
