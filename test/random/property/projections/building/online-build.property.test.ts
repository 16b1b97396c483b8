/**
 * Rebuilds a projection of several hundred rows while transactions insert, update, delete and swap rows. The rebuild
 * runs in the shortest time slices, and `pinnedBytesMax` is so low that it must open a new view several times. One
 * projection has a unique index, which no intermediate state may violate.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { count, groupBy, join, sum } from '../../../../../src/entries/folds.js';
import { createStore, projection, table } from '../../../../../src/entries/index.js';
import { platform } from '../../../../../src/platform/platform.js';
import { runs } from '../../../../support/setup/runs.js';

const Member = t.strict({ id: t.string, team: t.string, badge: t.number });
const tables = {
  members: table(Member, { primaryKey: 'id', indexes: { byTeam: ['team'] } }),
  teams: table(t.strict({ team: t.string, lead: t.string }), { primaryKey: 'team' }),
};
const { members, teams } = tables;

const Copied = t.strict({ id: t.string, badge: t.number, lead: t.string });
const projections = (version: number) => [
  groupBy({ name: 'sizes', version, of: { members }, by: 'team', measures: { n: count(), badges: sum('badge') } }),
  join({
    name: 'led',
    version,
    left: { members },
    right: { teams },
    on: ['byTeam', 'primaryKey'],
    row: Copied,
    primaryKey: 'id',
    select: ({ id, badge }, { lead }) => ({ id, badge, lead }),
  }),
  projection({
    name: 'badges',
    version,
    sources: { members },
    from: 'rows',
    tables: { badges: table(Member, { primaryKey: 'id', indexes: { byBadge: { on: ['badge'], unique: true } } }) },
    on: {
      changes: {
        members: (tx, { key, after }) => void (after === undefined ? tx.badges.delete(key) : tx.badges.put(after)),
      },
    },
  }),
];
const DERIVED = ['sizes', 'led', 'badges'];

const ROWS = 600;
const idOf = (n: number): string => `m${String(n).padStart(4, '0')}`;
const teamOf = (n: number): string => `t${n % 40}`;

const options = { tables, pinnedBytesMax: 16_384, keep: { batches: 10 } };
const open = () => createStore({ ...options, projections: projections(1) });
type Store = ReturnType<typeof open>;

function filled(): Store {
  const store = open();
  store.transact((tx) => {
    for (let n = 0; n < ROWS; n++) tx.members.insert({ id: idOf(2 * n), team: teamOf(n), badge: n });
    for (let n = 0; n < 40; n += 2) tx.teams.insert({ team: teamOf(n), lead: `l${n}` });
  });
  return store;
}

const number = fc.nat(2 * ROWS);
const write = fc.oneof(
  fc.record({ put: number, team: fc.nat(39) }),
  fc.record({ remove: number }),
  // One of the two rows may already be built, and the other not.
  fc.record({ swap: number, with: number }),
  fc.record({ lead: fc.nat(39), name: fc.constantFrom('ada', 'bob', undefined) }),
);

type Write = typeof write extends fc.Arbitrary<infer A> ? A : never;

let badge = ROWS;
function transact(store: Store, one: Write): void {
  store.transact((tx) => {
    if ('put' in one) tx.members.put({ id: idOf(one.put), team: teamOf(one.team), badge: badge++ });
    if ('remove' in one) tx.members.delete(idOf(one.remove));
    if ('lead' in one && one.name === undefined) tx.teams.delete(teamOf(one.lead));
    if ('lead' in one && one.name !== undefined) tx.teams.put({ team: teamOf(one.lead), lead: one.name });
  });
  if (!('swap' in one)) return;
  // In three transactions, since a fold receives one change at a time, and badges must stay unique. `read` closes its
  // view, which would otherwise pin history.
  const [a, b] = store.read(({ members: all }) => [all.get(idOf(one.swap)), all.get(idOf(one.with))]);
  if (a === undefined || b === undefined || a === b) return;
  store.transact((tx) => tx.members.delete(a.id));
  store.transact((tx) => tx.members.update(b.id, { badge: a.badge }));
  store.transact((tx) => tx.members.insert({ ...a, badge: b.badge }));
}

/** The rows of all projections. */
const derived = (store: Store) =>
  DERIVED.map((name) => [...(store.now() as never as Record<string, { scan(): Iterable<unknown> }>)[name]!.scan()]);

it('a projection that is rebuilt during writes equals one built from the final rows', async () => {
  await fc.assert(
    fc.property(fc.array(write, { minLength: 5, maxLength: 60 }), fc.nat(2), async (writes, index) => {
      const store = filled();
      const rebuilding = store.rebuild(projections(2)[index] as never, { sliceMs: 0.001 });
      const progress = { isDone: false, turns: 0 };
      void rebuilding.finally(() => (progress.isDone = true));
      for (; !progress.isDone; progress.turns++) {
        // 300 transactions exceed pinnedBytesMax several times. Then the writer pauses, so that the rebuild can finish.
        if (progress.turns < 300) transact(store, writes[progress.turns % writes.length]!);
        await platform.pause();
      }
      expect(await rebuilding).toMatchObject({ projection: DERIVED[index], from: 1, to: 2 });
      for (const one of writes) transact(store, one);
      store.check();
      const expected = open();
      expected.transact((tx) => {
        for (const row of store.now().members.scan()) tx.members.insert(row);
        for (const row of store.now().teams.scan()) tx.teams.insert(row);
      });
      expect(derived(store)).toEqual(derived(expected));
    }),
    { numRuns: runs(25) },
  );
});
