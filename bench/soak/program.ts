// The tables and commands of the soak.
import * as t from 'io-ts';

import { event, forgetStream, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { sessionTables } from 'memoir/server';

const Doc = t.strict({ id: t.number, revision: t.number, body: t.string });
const Item = t.strict({ id: t.number, name: t.string, price: t.number });
const Counter = t.strict({ id: t.string, value: t.number });

const tables = {
  docs: table(Doc, { primaryKey: 'id' }),
  items: table(Item, { primaryKey: 'id', indexes: { byPrice: ['price'] } }),
  counters: table(Counter, { primaryKey: 'id' }),
  jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }),
  users: table(t.strict({ id: t.number, name: t.string }), { primaryKey: 'id' }),
  ...sessionTables(),
};
const events = { Started: event(t.strict({}), { personal: [] }), Finished: event(t.strict({}), { personal: [] }) };
const command = commandOn(tables, events);

export const definitions = { tables, events, streamsAsState: ['job-'] };

export const commands = {
  save: command(Doc, (tx, doc) => void tx.docs.put(doc)),
  setPrices: command(t.strict({ from: t.number, count: t.number, price: t.number }), (tx, { from, count, price }) => {
    for (let id = from; id < from + count; id++) tx.items.put({ id, name: `item ${id}`, price: price + (id % 100) });
  }),
  count: command(Counter, (tx, counter) => void tx.counters.put(counter)),
  start: command(t.string, (tx, id) => {
    tx.jobs.insert({ id });
    tx.emit('Started', {}, { stream: id });
  }),
  finish: command(t.string, (tx, id) => {
    tx.jobs.delete(id);
    tx.emit('Finished', {}, { stream: id });
    forgetStream(tx, id);
  }),
  report: command(t.string, (tx, stream) => void tx.emit('Finished', {}, { stream })),
  addUser: command(t.number, (tx, id) => void tx.users.insert({ id, name: `Ada Lovelace ${id}` })),
  removeUser: command(t.number, (tx, id) => void tx.users.delete(id)),
};
