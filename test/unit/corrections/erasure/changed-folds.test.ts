import * as t from 'io-ts';
import { createStore, event, openReplica, projection, table } from 'memoir';
import { serve } from 'memoir/server';
import { describe, expect, it, onTestFinished } from 'vitest';

import { olderRules } from '../../../support/stores/older-rules.js';

const tables = { people: table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' }) };
const Posting = t.strict({ by: t.string, name: t.string, cents: t.number });
const events = { Posted: event(Posting, { personal: { table: 'people', key: 'by', fields: { name: 'erased' } } }) };
const output = { balances: table(t.strict({ by: t.string, cents: t.number }), { primaryKey: 'by' }) };

/** The last amount of each person; 0 deletes the row. Version 1 loses the sign. */
const balances = (version: number) =>
  projection({
    name: 'balances',
    version,
    events,
    tables: output,
    on: {
      Posted(tx, { data: { by, cents } }) {
        if (cents === 0) tx.balances.delete(by);
        else tx.balances.put({ by, cents: version === 1 ? Math.abs(cents) : cents });
      },
    },
  });

/** An erasure removes versions only from the recorded past. */
const projectionPast = 'recorded';

/** Sam posts the amounts from batch 3 on. Then the fold is corrected, and he posts 7. */
async function ledger(amounts: readonly number[], options: object = {}) {
  const store = createStore({ tables, events, projections: [balances(1)], projectionPast, ...options });
  const post = (by: string, cents: number) =>
    store.transact((tx) => tx.emit('Posted', { by, name: `${by} Example`, cents }));
  store.transact((tx) => tx.people.insert({ id: 'pat', name: 'pat Example' }));
  post('pat', 5);
  for (const cents of amounts) post('sam', cents);
  await store.rebuild(balances(2));
  post('sam', 7);
  const erase = (dryRun = false) =>
    store.erase({ table: 'people', key: 'pat' }, { fields: { name: 'erased' }, dryRun });
  return { store, post, erase };
}

type Change = { readonly kind: string; readonly after?: { readonly cents: number } | undefined };
const shown = (changes: readonly Change[]): string =>
  changes.map(({ kind, after }) => `${kind} ${after?.cents ?? ''}`.trim()).join(', ');

interface Logged {
  readonly changes: readonly (Change & { readonly table: string; readonly key: unknown })[];
}

/** The changes of Sam's balance in the batches. A removed version looks like a deletion there. */
function logged(store: { readonly head: number; batch(offset: number): unknown }): readonly Change[] {
  const changes = Array.from({ length: store.head }, (_, i) => (store.batch(i + 1) as Logged).changes).flat();
  return changes.filter(({ table: name, key }) => name === 'balances' && key === 'sam');
}

describe('an erasure after a fold has changed', () => {
  it('refuses a history that lacks versions, but not one after them', async () => {
    const { store, erase } = await ledger([1, -2, -3]);
    await erase();
    expect(shown(store.history('balances', 'sam', { from: 7 }))).toBe('update 7');
    expect(shown(store.history('balances', 'sam', { to: 3 }))).toBe('insert 1');
    expect(() => store.history('balances', 'sam')).toThrow(expect.objectContaining({ code: 'ProjectionStale' }));
    expect(store.history('balances', 'sam', { from: store.lastErasure + 1 })).toEqual([]);
  });

  it('refuses exactly the states that its dry run and its receipt name', async () => {
    const { store, erase } = await ledger([1, -2, -3, 4, -5]);
    const states = [
      { from: 4, to: 5 },
      { from: 7, to: 7 },
    ];
    for (const { lostHistory } of [await erase(true), await erase()])
      expect(lostHistory).toEqual([{ projection: 'balances', versions: 3, states }]);
    for (const offset of [4, 5, 7]) expect(() => store.asOf(offset).balances).toThrow('incomplete');
    expect([3, 6, 8, 9].map((offset) => store.asOf(offset).balances.get('sam')?.cents)).toEqual([1, 4, -5, 7]);
  });

  it('loses nothing if the folds agree', async () => {
    const { erase } = await ledger([1, 2]);
    expect(await erase()).toMatchObject({ refolded: ['balances'], lostHistory: [] });
  });

  it('keeps real deletions, also in incomplete states', async () => {
    const { store, post, erase } = await ledger([]);
    await store.rebuild(balances(1));
    post('pat', -1);
    for (const cents of [0, 2, -3]) post('sam', cents);
    await store.rebuild(balances(2));
    await erase();
    expect(shown(logged(store))).toBe('insert 7, delete, insert 2, delete, insert -3');
  });

  it('refuses a diff of a state that lacks rows, but not one of the other tables', async () => {
    const { store, erase } = await ledger([1, -2]);
    await erase();
    expect(store.diff(3, 6)).toMatchObject([{ before: { cents: 1 }, after: { cents: 7 } }]);
    for (const read of [() => store.diff(3, 4), () => store.diff(4, 3), () => store.transact(() => store.diff(4, 6))])
      expect(read).toThrow(expect.objectContaining({ code: 'ProjectionStale', table: 'balances', offset: 4 }));
    expect(store.diff(0, 4, { tables: ['people'] })).toMatchObject([{ table: 'people', kind: 'insert' }]);
  });

  it('leaves out what it cannot know inside a command of 0.12, and only there', async () => {
    const { store, erase } = await ledger([1, -2], olderRules({}));
    await erase();
    const diffs = () => [store.diff(3, 4), store.diff(4, 3), store.diff(4, 6)];
    const history = () => shown(store.history('balances', 'sam'));
    expect(store.transact(diffs).result).toEqual([[], [], []]);
    expect(store.transact(history).result).toBe('insert 1, insert -2, update 7');
    for (const read of [diffs, history]) expect(read).toThrow(expect.objectContaining({ code: 'ProjectionStale' }));
  });

  it('joins the closest ranges if there are many', async () => {
    const { store, erase } = await ledger([-1, 2, 3, ...Array.from({ length: 200 }, (_, i) => (i % 2 === 0 ? -1 : 2))]);
    const { versions, states } = (await erase()).lostHistory[0]!;
    expect([versions, states.length, states[0], states.at(-1)?.to]).toEqual([101, 64, { from: 3, to: 3 }, 204]);
    expect(logged(store).filter(({ kind }) => kind !== 'delete')).toHaveLength(103);
  });

  it('serves only the history after the removed versions, and only if the client asks for that', async () => {
    const { store, erase } = await ledger([1, -2]);
    await erase();
    const handler = serve(store, {
      authenticate: () => ({ user: { id: 'auditor' } }),
      access: { balances: { read: () => true, past: true } },
    });
    onTestFinished(() => handler.close());
    const get = (more = '') => handler(new Request(`http://localhost/tables/balances/history?key=sam${more}`));
    expect(await (await get()).json()).toMatchObject({ status: 410, code: 'ProjectionStale' });
    expect(shown(((await (await get('&from=oldest')).json()) as { changes: Change[] }).changes)).toBe('update 7');
  });

  it('leaves a replica and a background projection with the same versions', async () => {
    const { store, erase } = await ledger([1, -2]);
    using replica = openReplica({ tables, events, projections: [balances(2)], projectionPast, onError() {} });
    using follower = await store.project(balances(2));
    void replica.follow(store);
    await replica.store.waitFor(store.head);
    const { offset } = await erase();
    await Promise.all([replica.store.waitFor(offset), follower.waitFor(offset)]);
    expect(logged(replica.store)).toEqual(logged(store));
    expect(() => replica.store.asOf(4).balances).toThrow('incomplete');
    expect((await follower.asOf(offset - 1)).balances.get('sam')?.cents).toBe(7);
  });
});
