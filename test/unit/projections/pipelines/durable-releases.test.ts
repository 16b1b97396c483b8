// The states of durable operators hold copies of events, which a release can outdate.
import * as t from 'io-ts';
import { createStore, event, openStore, planRelease, readSnapshot, table, type MemoirError } from 'memoir';
import { commandOn } from 'memoir/commands';
import { ofType, pipeline, put } from 'memoir/folds';
import { openNode } from 'memoir/fsm';
import { localCluster } from 'memoir/testing';
import { map } from 'rxjs';
import { expect, it } from 'vitest';

import { SimulatedFolder } from '../../../support/logs/simulated-folder.js';

const Bill = t.strict({ id: t.string, sum: t.number });
const Price = t.strict({ amount: t.number });
const tables = { bills: table(Bill, { primaryKey: 'id' }) };

function release(Priced: typeof Price, field = 'amount') {
  const events = { Priced, Ordered: Bill };
  const billing = pipeline({
    name: 'billing',
    events,
    tables,
    durable: true,
    pipe: ({ events: all, saved, durable }) =>
      all.pipe(
        ofType('Ordered'),
        durable.withLatestFrom('price', all.pipe(ofType('Priced'))),
        map(([{ data }, price]) => put(saved.bills, { ...data, sum: data.sum * Reflect.get(price.data, field) })),
      ),
  });
  const warnings: unknown[] = [];
  const onError = (error: unknown) => void warnings.push((error as MemoirError).reason);
  return {
    options: { events, projections: [billing], onError },
    warnings,
  };
}

const inCents = () => release(event(Price, { migrate: { 2: ({ amount }) => ({ amount: 100 * amount }) } }) as never);
const renamed = () =>
  release(event(t.strict({ euros: t.number }), { fields: { euros: { aliases: ['amount'] } } }) as never, 'euros');

/** A state without its log. */
async function pricedSnapshot() {
  const store = createStore(release(Price).options);
  store.transact((tx) => tx.emit('Priced', { amount: 3 }));
  return readSnapshot(await store.snapshot().toBytes());
}

it.each([
  ['migrated', inCents, 600],
  ['renamed', renamed, 6],
])('rebuilds the states if an event is %s', async (_, next, sum) => {
  const folder = new SimulatedFolder();
  const old = await openStore({ ...release(Price).options, log: folder.log });
  await old.transact((tx) => tx.emit('Priced', { amount: 3 }));
  await old.close();
  const { options, warnings } = next();
  await using store = await openStore({ ...options, log: folder.log });
  await store.transact((tx) => tx.emit('Ordered', { id: 'o1', sum: 2 }));
  expect([store.now().bills.get('o1')?.sum, warnings]).toEqual([sum, []]);
});

it('needs a step for the table of the states if an event is migrated, and the log is gone', async () => {
  const options = { ...inCents().options, snapshot: await pricedSnapshot() };
  expect(() => createStore({ ...options, migrate: { bills: { 2: (row) => row } } })).toThrow('its table billingState');
  const toCents = (row: object) => ({ ...row, state: { value: { data: { amount: 300 } } } });
  const store = createStore({ ...options, migrate: { billingState: { 2: toCents } } });
  store.transact((tx) => tx.emit('Ordered', { id: 'o1', sum: 2 }));
  expect(store.now().bills.get('o1')?.sum).toBe(600);
});

it('refuses a renamed field of an event, in the plan too, if the log is gone', async () => {
  const [{ options }, snapshot] = [renamed(), await pricedSnapshot()];
  expect(() => createStore({ ...options, snapshot })).toThrow(/an alias or a default .* its table billingState/);
  const folder = new SimulatedFolder();
  await (await openStore({ ...release(Price).options, log: folder.log, snapshot })).close();
  expect(JSON.stringify(await planRelease({ ...options, log: folder.log }))).toContain('its table billingState');
});

it('rebuilds the states without a field that the event has lost', async () => {
  const folder = new SimulatedFolder();
  const Noted = t.strict({ amount: t.number, note: t.string });
  const old = await openStore({ ...release(Noted as never).options, log: folder.log });
  await old.transact((tx) => tx.emit('Priced', { amount: 3, note: 'secret' } as never));
  await old.close();
  const { options, warnings } = release(Price);
  await using store = await openStore({ ...options, log: folder.log, drop: ['Priced.note'] });
  expect(Reflect.get(store.now(), 'billingState').first().state.value.data).toEqual({ amount: 3 });
  store.check();
  expect(warnings).toEqual([]);
});

it('rebuilds the states in a cluster if a field of an event is renamed', async () => {
  const withCommands = ({ options: { events, projections } }: ReturnType<typeof renamed>) => {
    const emit = commandOn({}, events)(
      t.tuple([t.string, t.unknown]),
      (tx, [type, data]) => void tx.emit(type as never, data as never),
    );
    return { tables: {}, events, projections, commands: { emit } };
  };
  const [cluster, folder, previous] = [localCluster(), new SimulatedFolder(), withCommands(release(Price))];
  const old = await openNode({ ...previous, log: folder.log, consensus: cluster.member('a') });
  await old.run('emit', ['Priced', { amount: 3 }]);
  await old.close();
  const next = { ...withCommands(renamed()), rebuild: 'online' } as const;
  await using node = await openNode({ ...next, log: folder.log, consensus: cluster.member('a') });
  await node.waitForRelease();
  await node.waitForRebuilds();
  await node.run('emit', ['Ordered', { id: 'o1', sum: 2 }]);
  expect(await node.read((db) => db.bills.get('o1')?.sum)).toBe(6);
});
