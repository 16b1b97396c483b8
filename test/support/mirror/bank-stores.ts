import { expect } from 'vitest';

import { createStore, type ReadableStore, type Transaction } from '../../../src/entries/index.js';
import { bank } from './bank.js';
import type { MirrorSite } from './mirror-site.js';

export const pay =
  (id: string, cents = 1) =>
  (tx: Transaction<typeof bank.tables, typeof bank.events>) => {
    tx.users.put({ id, email: `${id}@example.org`, cents });
    tx.emit('Paid', { by: `${id}@example.org`, cents }, { stream: 'till' });
  };

export function storeWith(...ids: string[]) {
  const store = createStore(bank);
  for (const id of ids) store.transact(pay(id));
  return store;
}

export async function expectEqual(
  site: MirrorSite,
  store: ReadableStore<typeof bank.tables, typeof bank.events>,
  to = store.head,
) {
  using view = await store.asOf(to);
  const users = [...view.users.scan()].map(({ id, email, cents }) => `${id}|${email}|${cents}`);
  expect(await site.sql('select id, email, cents from users')).toEqual(users.toSorted());
  const events: string[] = [];
  for (let offset = store.retainedFrom; offset <= to; offset++)
    events.push(...(await store.batch(offset)).events.map(({ data }) => `${offset}|${data.by}|${data.cents}`));
  expect(await site.sql('select _offset, "by", cents from "Paid"')).toEqual(events.toSorted());
}
