import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore as createCoreStore } from '../../../../src/entries/core.js';
import { createStore, date, readSnapshot, table, upgrade } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const NOW = Date.UTC(2027, 0, 1);
const IN_SECONDS = NOW / 1000 + 3600;
const Token = t.strict({ id: t.string, exp: t.union([t.number, t.null]) });
const tokens = table(Token, { primaryKey: 'id', expires: 'exp' });
const locks = table(t.strict({ id: t.string, until: date }), { primaryKey: 'id', expires: 'until' });
const refusal = { code: 'RowInvalid', table: 'tokens', path: 'exp' };

const open = (options: object = {}) =>
  createStore({ tables: { tokens, locks }, clock: () => NOW, expiry: 'transactions', ...options });

describe('an expiry time', () => {
  it.each([IN_SECONDS, 60_000, 1])('is refused in seconds, or as a duration: %i', async (exp) => {
    const store = open();
    store.transact((tx) => tx.tokens.insert({ id: 'a', exp: NOW + 1 }));
    expect(errorOf(() => store.transact((tx) => tx.tokens.insert({ id: 'b', exp })))).toMatchObject(refusal);
    expect(errorOf(() => store.transact((tx) => tx.tokens.put({ id: 'a', exp })))).toMatchObject(refusal);
    expect(errorOf(() => store.transact((tx) => tx.tokens.update('a', { exp })))).toMatchObject(refusal);
    const later = store.transactAsync(async (tx) => tx.tokens.insert({ id: await Promise.resolve('b'), exp }));
    await expect(later).rejects.toMatchObject(refusal);
    expect(() => store.transact((tx) => tx.locks.insert({ id: 'a', until: new Date(exp) }))).toThrow('seconds * 1000');
    expect([...store.now().tokens.scan()]).toEqual([{ id: 'a', exp: NOW + 1 }]);
  });

  it('is refused in a table that was added later', () => {
    const store = createStore({ tables: { locks }, expiry: 'transactions' }).addTable('tokens', tokens);
    expect(errorOf(() => store.transact((tx) => tx.tokens.insert({ id: 'a', exp: 1 })))).toMatchObject(refusal);
  });

  it.each([IN_SECONDS * 1000, NOW - 1e10, 0, -1, null])('may be %s', (exp) => {
    expect(open().transact((tx) => tx.tokens.insert({ id: 'a', exp })).offset).toBe(1);
  });

  it('may be as early as the clock', () => {
    expect(open({ clock: () => 1000 }).transact((tx) => tx.tokens.insert({ id: 'a', exp: 5000 })).offset).toBe(1);
  });

  it('may be in seconds in an entry of 0.13, and where another store enforces it', () => {
    const row = { id: 'a', exp: IN_SECONDS };
    expect(open(olderRules({ version: 1 })).transact((tx) => tx.tokens.insert(row)).offset).toBe(1);
    const core = createCoreStore({ tables: { tokens }, constraints: 'external' });
    expect(core.transact((tx) => tx.tokens.insert(row)).offset).toBe(1);
  });

  it('can be converted by an upgrade in the release that adds `expires`', async () => {
    const Noted = t.strict({ id: t.string, exp: t.number, note: t.string });
    const from = { tokens: table(Noted, { primaryKey: 'id' }) };
    const to = { tokens: table(Noted, { primaryKey: 'id', expires: 'exp' }) };
    using old = createStore({ tables: from, clock: () => NOW });
    old.transact((tx) => tx.tokens.insert({ id: 'a', exp: IN_SECONDS, note: '' }));
    const milliseconds = upgrade({
      name: 'milliseconds',
      from,
      to,
      run(before, tx) {
        tx.tokens.update('a', { note: 'converted' });
        for (const { id, exp } of before.tokens.scan()) tx.tokens.update(id, { exp: exp * 1000 });
      },
    });
    const snapshot = await readSnapshot(await old.snapshot().toBytes());
    using store = createStore({ tables: to, upgrades: [milliseconds], snapshot, clock: () => NOW });
    expect(store.now().tokens.get('a')).toEqual({ id: 'a', exp: IN_SECONDS * 1000, note: 'converted' });
  });
});
