import * as t from 'io-ts';
import { createStore, projection, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { replay } from 'memoir/replay';
import { serve, sessionTables } from 'memoir/server';
import { describe, expect, it, onTestFinished } from 'vitest';

const tables = { orders: table(t.strict({ id: t.string, total: t.number }), { primaryKey: 'id' }) };
const Total = t.strict({ total: t.number });
const events = { Charged: Total, Mailed: Total };
const revenue = projection({
  name: 'revenue',
  events,
  tables: { revenue: tables.orders },
  on: {
    Charged: (tx, { data }) =>
      void tx.revenue.put({ id: 'all', total: (tx.revenue.get('all')?.total ?? 0) + data.total }),
  },
});

const charging = (charges: readonly number[], mailed = 0) => ({
  order: commandOn(tables, events)(
    t.string,
    (tx, id) => {
      tx.orders.insert({ id, total: 100 });
      for (const total of charges) tx.emit('Charged', { total });
      tx.emit('Mailed', { total: mailed });
    },
    { allow: true },
  ),
});

/** One order was charged with 150, and is replayed with other commands. */
async function replayed(commands: ReturnType<typeof charging>, projections = [revenue]) {
  const store = createStore({ tables: { ...tables, ...sessionTables() }, events, projections });
  const handler = serve(store, { commands: charging([150]), record: true, authenticate: () => undefined });
  const order = (id: string) => handler.run('order', id, { user: { id: 'ada' } });
  if (projections.length === 0) await store.project(revenue);
  await order('o1');
  const fork = await store.fork({ at: 0 });
  onTestFinished(() => {
    for (const one of [handler, fork, store]) one.close();
  });
  await replay(store, { onto: fork, commands });
  return { store, fork, order };
}

const refusalAt = (offset: number) => ({ reason: 'ReplayWarning', warnings: [{ kind: 'projection', offset }] });

describe('a merge after a replay', () => {
  it.each([[[105]], [[]]])('is refused if a projection folds events that are now %j', async (charges) => {
    const { store, fork } = await replayed(charging(charges));
    await expect(store.merge(fork)).rejects.toMatchObject(refusalAt(1));
    expect(store.head).toBe(1);
  });

  it('is refused for a background projection, too', async () => {
    const { store, fork } = await replayed(charging([105]), []);
    await expect(store.merge(fork)).rejects.toMatchObject(refusalAt(1));
  });

  it.each([true, false])('is refused for a later command, with catchUp: %s', async (catchUp) => {
    const { store, fork, order } = await replayed(charging([105]));
    await order('o2');
    const merging = store.merge(fork, { catchUp, ignoreWarnings: ({ offset }) => offset === 1 });
    await expect(merging).rejects.toMatchObject(refusalAt(2));
  });

  it('takes correcting events once the caller accepts the warning', async () => {
    const { store, fork } = await replayed(charging([105]));
    fork.transact((tx) => tx.emit('Charged', { total: -45 }));
    await store.merge(fork, { events: true, ignoreWarnings: ['projection'] });
    expect(store.now().revenue.get('all')?.total).toBe(105);
  });

  it('is not refused for events that nothing folds, or that it can add', async () => {
    const { store, fork } = await replayed(charging([150, 5], 1));
    await store.merge(fork, { events: true, ignoreWarnings: ['event'] });
    expect(store.now().revenue.get('all')?.total).toBe(155);
  });
});
