import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, event, table } from '../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { poster } from '../../../support/servers/served-bank.js';

const SALARY = 77_777;
const lookups = table(t.strict({ id: t.number, name: t.string }), { primaryKey: 'id' });
const people = table(t.strict({ id: t.string, dept: t.number, title: t.string, city: t.string, salary: t.number }), {
  primaryKey: 'id',
  references: { dept: { fields: ['dept'], to: () => lookups } },
});
const leaves = table(t.strict({ id: t.number, person: t.string }), {
  primaryKey: 'id',
  references: { person: { fields: ['person'], to: () => people, onDelete: 'cascade' } },
});
const slips = table(t.strict({ id: t.string, pay: t.record(t.string, t.number) }), { primaryKey: 'id' });
const tables = { lookups, people, leaves, slips, ...sessionTables() };
const events = {
  Ordered: event(t.strict({ count: t.number, price: t.number }), { personal: [] }),
  Raised: event(t.strict({ person: t.string, by: t.string, pay: t.number }), {
    personal: [
      { table: 'people', key: 'person', fields: { pay: 0 } },
      { table: 'people', key: 'by', fields: {} },
    ],
  }),
};
const ADA = { table: 'people', key: 'ada' } as const;
const PAY = { fields: { salary: 0 }, dryRun: true };

function open() {
  const store = createStore({ tables, events });
  onTestFinished(() => store.close());
  store.transact((tx) => {
    tx.lookups.insert({ id: 1, name: 'Legal' });
    tx.people.insert({ id: 'ada', dept: 1, title: 'Counsel', city: 'Berlin', salary: SALARY });
    tx.people.insert({ id: 'bob', dept: 1, title: 'Clerk', city: 'Berlin', salary: SALARY });
  });
  return store;
}

describe("an erasure among other people's data", () => {
  it.each([
    [1, true],
    [4711, false],
  ])('finds the key %d of a cascaded row in unrelated data, and has isComplete: %s', async (id, isComplete) => {
    const store = open();
    store.transact((tx) => tx.leaves.insert({ id, person: 'ada' }));
    store.transact((tx) => tx.emit('Ordered', { count: id, price: 12 }), {
      meta: { actor: `emp-${id}`, count: id, price: 12 },
    });
    expect((await store.erase(ADA, { dryRun: true })).isComplete).toBe(isComplete);
  });

  it.each([
    ['bob', 'ada', true],
    ['ada', 'bob', false],
  ])('finds the erased value in an event about %s by %s, and has isComplete: %s', async (person, by, isComplete) => {
    const store = open();
    store.transact((tx) => tx.emit('Raised', { person, by, pay: SALARY }));
    expect((await store.erase(ADA, PAY)).isComplete).toBe(isComplete);
  });

  it('keeps the rows that the erased one refers to, or shares a value with', async () => {
    const store = open();
    store.transact((tx) => tx.lookups.update(1, { name: 'Office of the Counsel' }));
    store.transact((tx) => tx.lookups.insert({ id: 2, name: 'Counsel' }));
    const rows = [{ key: 1 }, { key: 2 }];
    expect(await store.erase(ADA, { dryRun: true })).toMatchObject({ isComplete: false, remaining: rows });
    expect(await store.erase(ADA, { keep: ['lookups'] })).toMatchObject({ isComplete: true, kept: rows });
  });

  it.each([
    ['ada:march', 'gross', false],
    ['march', 'ada', false],
    ['adam:march', 'adam', true],
  ])('with the erased salary left in row %s under map key %s, reports isComplete: %s', async (id, name, isComplete) => {
    const store = open();
    store.transact((tx) => tx.slips.insert({ id, pay: { [name]: SALARY } }));
    expect((await store.erase(ADA, PAY)).isComplete).toBe(isComplete);
    expect((await store.erase(ADA, { ...PAY, keep: ['slips'] })).isComplete).toBe(true);
  });

  it('lists as unsure a command outcome that it erases for a text that another row also has', async () => {
    const store = open();
    const commands = { locate: commandOn(tables)(t.strict({}), (tx) => tx.people.get('bob')?.city, { allow: true }) };
    const post = poster(serve(store, { commands, authenticate: () => ({ user: { id: 'bob' } }) }));
    await post({ id: 'i1', name: 'locate', input: {} });
    const { unsure } = await store.erase(ADA, { fields: { city: '' } });
    expect(unsure).toEqual([{ offset: 2, place: 'meta', reason: 'shared', isReplaced: true }]);
  });
});
