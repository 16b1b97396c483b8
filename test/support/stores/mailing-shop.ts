// A shop in which the address of a customer is in rows, events, metadata, ids, stream names and a projection.
import * as t from 'io-ts';
import { createStore, event, projection, table } from 'memoir';

const Customer = t.intersection([
  t.strict({ id: t.string, name: t.string, email: t.string, status: t.keyof({ active: null, gone: null }) }),
  t.partial({ phone: t.string }),
]);
export const customers = table(Customer, { primaryKey: 'id', indexes: { byEmail: { on: ['email'], unique: true } } });
const tickets = table(t.strict({ id: t.string, customer: t.string, text: t.string }), {
  primaryKey: 'id',
  references: { customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' } },
});
export const tables = { customers, tickets };
const ofAda = { table: 'customers', key: ({ to }: { to: string }) => (to === ada ? 'c1' : undefined) } as const;
export const events = {
  MailSent: event(t.strict({ to: t.string, text: t.string }), {
    personal: { ...ofAda, fields: { to: 'gone@example.org', text: '' }, from: { to: 'email', text: 'email' } },
  }),
  Counted: event(t.strict({ status: t.string }), { personal: [] }),
};
const contacts = table(t.strict({ id: t.string, address: t.string, writes: t.Int }), { primaryKey: 'id' });
const mails = table(t.strict({ to: t.string, last: t.string }), { primaryKey: 'to' });
export const copies = projection({
  name: 'copies',
  version: 1,
  sources: { customers },
  events,
  tables: { contacts, mails },
  on: {
    changes: {
      customers: (tx, { key, after }) => {
        if (after === undefined) tx.contacts.delete(key);
        else {
          const writes = (tx.contacts.get(key)?.writes ?? 0) + 1;
          tx.contacts.put({ id: key, address: `<${after.email}>`, writes });
        }
      },
    },
    MailSent: (tx, { data }) => void tx.mails.put({ to: data.to, last: data.text }),
  },
});

export const ada = 'ada@example.org';
export const old = 'ada@old.example';

export function createShop() {
  const store = createStore({ tables, events, projections: [copies], projectionPast: 'recorded', stateHash: true });
  store.transact(
    (tx) => {
      tx.customers.insert({ id: 'c1', name: 'Ada', email: old, status: 'active', phone: '555-0100' });
      tx.customers.insert({ id: 'c2', name: 'Ada', email: 'other@example.org', status: 'active' });
    },
    { id: `signup ${old}`, meta: { actor: old } },
  );
  store.transact((tx) => tx.customers.update('c1', { email: ada }));
  store.transact(
    (tx) => {
      tx.tickets.insert({ id: 't1', customer: 'c1', text: `call ${ada}` });
      tx.emit('MailSent', { to: ada, text: `Dear Ada, <${ada}> is confirmed` }, { stream: `mails ${ada}` });
      tx.emit('MailSent', { to: `x${ada}`, text: 'for somebody else' }, { stream: 'mails' });
      tx.emit('Counted', { status: 'active' });
    },
    { meta: { about: 'c1', note: `<${ada}>, not x${ada}` } },
  );
  return store;
}

/** All that a store in memory can return, as text. */
export const contentOf = (store: ReturnType<typeof createShop>): string =>
  JSON.stringify([
    [...store.now().customers.scan(), ...store.now().contacts.scan(), ...store.now().mails.scan()],
    Array.from({ length: store.head }, (_, i) => [store.batch(i + 1), [...store.asOf(i + 1).customers.scan()]]),
    store.history('customers', 'c1'),
  ]);
