import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, event, recordedCommand, table } from '../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { poster } from '../../../support/servers/served-bank.js';

const BORN = 19_851_210;
const GONE = 'erased@example.org';
const people = table(t.strict({ id: t.number, email: t.string, born: t.number, visits: t.number }), {
  primaryKey: 'id',
});
const posts = table(t.strict({ id: t.string, by: t.union([t.number, t.null]), text: t.string }), {
  primaryKey: 'id',
  references: { by: { fields: ['by'], to: () => people, onDelete: 'setNull' } },
});
const tables = { people, posts, ...sessionTables() };
const owner = { table: 'people', key: 'person' } as const;
const Dated = t.strict({ person: t.string, dob: t.number });
const events = {
  Registered: event(Dated, { personal: { ...owner, fields: { dob: 0 } } }),
  Corrected: event(Dated, { personal: { ...owner, fields: { dob: 0 }, from: { dob: 'born' } } }),
  Counted: event(Dated, { personal: [] }),
  Mailed: event(t.strict({ person: t.number, email: t.string }), { personal: { ...owner, fields: { email: GONE } } }),
};
const commands = {
  report: commandOn(tables).forUser<{ id: string }>()(t.strict({ illness: t.string }), () => BORN, {
    allow: true,
    personal: { table: 'people', key: (_input, user) => user.id, fields: { illness: '' } },
  }),
};
const ADA = { table: 'people', key: 7 } as const;
const BIRTH = { fields: { born: 0 }, allowIncomplete: true };

function open() {
  const store = createStore({ tables, events });
  onTestFinished(() => store.close());
  store.transact((tx) => tx.people.insert({ id: 7, email: 'ada@example.org', born: BORN, visits: 2 }));
  const post = poster(serve(store, { commands, record: true, authenticate: () => ({ user: { id: '7' } }) }));
  return { store, report: () => post({ id: 'i1', name: 'report', input: { illness: 'flu' } }) };
}

describe('the result of an erasure', () => {
  it('lacks declared personal values that refer to a numeric key as a string', async () => {
    const { store, report } = open();
    await report();
    expect((await store.erase(ADA)).isComplete).toBe(true);
    expect(recordedCommand(store.batch(2))?.input).toEqual({ illness: '' });
  });

  it('is incomplete if an outcome keeps an erased number', async () => {
    const { store, report } = open();
    await report();
    expect(await store.erase(ADA, BIRTH)).toMatchObject({ isComplete: false, unsure: [{ offset: 2, place: 'meta' }] });
  });

  it.each([
    ['Registered', '7', BORN, BIRTH, false],
    ['Registered', '8', BORN, BIRTH, true],
    ['Corrected', '7', BORN, BIRTH, true],
    ['Counted', '7', BORN, { allowIncomplete: true }, false],
    ['Counted', '7', 2, {}, true],
    ['Counted', '7', 2, { ...BIRTH, fields: { visits: 0 } }, false],
  ] as const)('is checked in %s of %s with %d, for %j', async (type, person, dob, options, isComplete) => {
    const { store } = open();
    store.transact((tx) => tx.emit(type, { person, dob }));
    expect((await store.erase(ADA, options)).isComplete).toBe(isComplete);
  });

  it('is checked in an event that has the key only in the name of its stream', async () => {
    const { store } = open();
    store.transact((tx) => tx.emit('Counted', { person: '', dob: BORN }, { stream: 'person-7' }));
    expect((await store.erase(ADA, BIRTH)).isComplete).toBe(false);
  });

  it.each([{}, { fields: { email: GONE } }])('lets `keep` exempt only rows linked to the key: %j', async (options) => {
    const { store } = open();
    store.transact((tx) => tx.posts.insert({ id: 'own', by: 7, text: 'from ada@example.org' }));
    store.transact((tx) => tx.posts.insert({ id: 'other', by: null, text: 'ask ada@example.org' }));
    const receipt = await store.erase(ADA, { ...options, keep: ['posts'], allowIncomplete: true });
    expect(receipt).toMatchObject({ isComplete: false, remaining: [{ key: 'other' }], kept: [{ key: 'own' }] });
  });

  it('is complete even if a declared replacement equals an earlier value of the row', async () => {
    const { store } = open();
    store.transact((tx) => tx.emit('Mailed', { person: 7, email: 'ada@example.org' }));
    await store.erase(ADA, { fields: { email: GONE } });
    expect(await store.erase(ADA)).toMatchObject({ isComplete: true, unsure: [] });
  });
});
