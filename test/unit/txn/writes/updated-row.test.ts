import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { createStore, table } from '../../../../src/entries/index.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const SCHEMAS = {
  'io-ts': t.strict({ id: t.string, admins: t.array(t.string), plan: t.strict({ seats: t.array(t.number) }) }),
  Zod: z.object({ id: z.string(), admins: z.array(z.string()), plan: z.object({ seats: z.array(z.number()) }) }),
};
const first = { id: 'web', admins: ['ada'], plan: { seats: [1] } };
type Team = typeof first;

describe.each(['io-ts', 'Zod'] as const)('the function of an update, with %s', (library) => {
  function teams() {
    const schema = SCHEMAS[library] as (typeof SCHEMAS)['Zod'];
    const store = createStore({ tables: { teams: table(schema, { primaryKey: 'id' }) } });
    store.transact((tx) => tx.teams.insert(first));
    return store;
  }
  function addSeat(row: unknown): Team {
    (row as Team).plan.seats.push(2);
    return row as Team;
  }

  it.each(['transact', 'transactAsync'] as const)('may modify its row at any depth in %s', async (method) => {
    const store = teams();
    const { changes } = await (method === 'transact'
      ? store.transact((tx) => tx.teams.update('web', addSeat))
      : store.transactAsync((tx) => tx.teams.update('web', addSeat)));
    expect(changes).toMatchObject([{ before: first, after: { plan: { seats: [1, 2] } } }]);
    expect(store.asOf(1).teams.get('web')).toEqual(first);
  });

  it('leaves no trace if it is rolled back', () => {
    const store = teams();
    store.with((tx) => tx.teams.update('web', addSeat));
    expect(store.now().teams.get('web')).toEqual(first);
  });

  it('stores unchanged values only once', () => {
    const store = teams();
    expect(store.transact((tx) => tx.teams.update('web', (row) => row)).changes).toEqual([]);
    const [change] = store.transact((tx) => tx.teams.update('web', addSeat)).changes;
    expect(change!.after!.admins).toBe(change!.before!.admins);
  });
});

describe('undefined in an update', () => {
  const Article = z.object({ id: z.int(), note: z.string().optional(), isPrivate: z.boolean().default(false) });
  const CLEARS = olderRules({ undefinedInPatch: 'clear' });
  function articles(isPrivate: boolean, options: object) {
    const { onError, warnings } = collectWarnings();
    const tables = { articles: table(Article, { primaryKey: 'id' }) };
    const store = createStore({ tables, onError, ...options });
    store.transact((tx) => tx.articles.insert({ id: 1, note: 'a', isPrivate }));
    const update = (change: object) => store.transact((tx) => tx.articles.update(1, change)).result;
    return { update, warnings };
  }

  it.each([
    ['a patch of an entry of 0.12', { isPrivate: undefined }, CLEARS],
    ['the result of a function', (row: object) => ({ ...row, isPrivate: undefined }), {}],
  ])('restores the default, and warns, in %s', async (_, change, options) => {
    const { update, warnings } = articles(true, options);
    expect(update(change).isPrivate).toBe(false);
    expect(await warnings()).toMatchObject([{ reason: 'DefaultRestored', table: 'articles', path: 'isPrivate' }]);
  });

  it.each([
    ['the value is the default already', false, { isPrivate: undefined, note: 'b' }],
    ['the default is passed', true, { isPrivate: false }],
    ['an optional field is removed', true, { note: undefined }],
  ])('does not warn if %s', async (_, isPrivate, patch) => {
    const { update, warnings } = articles(isPrivate, {});
    update((row: object) => ({ ...row, ...patch }));
    expect(await warnings()).toEqual([]);
  });
});
