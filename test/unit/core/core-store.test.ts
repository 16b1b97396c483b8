import * as t from 'io-ts';
import { expect, it } from 'vitest';
import * as z from 'zod';

import * as core from '../../../src/entries/core.js';
import * as full from '../../../src/entries/index.js';

const { createStore, table } = core;
const queues = table(t.strict({ name: t.string }), { primaryKey: 'name' });
const Task = t.strict({ id: t.string, queue: t.string, until: t.number });

const DECLARING = {
  references: table(Task, { primaryKey: 'id', references: { queue: { fields: ['queue'], to: () => queues } } }),
  expires: table(Task, { primaryKey: 'id', expires: 'until' }),
  limits: table(Task, { primaryKey: 'id', limits: { rows: 1 } }),
};

it('exports the same objects as memoir, except for createStore and compareKeys', () => {
  const { createStore: _, compareKeys: _compare, ...shared } = core;
  for (const [name, value] of Object.entries(shared)) expect(value, name).toBe(Reflect.get(full, name));
});

it.each(Object.entries(DECLARING))('refuses a table that declares %s, and says where it works', (option, tasks) => {
  expect(() => createStore({ tables: { queues, tasks } })).toThrow(
    expect.objectContaining({
      code: 'DefinitionInvalid',
      path: `tables.tasks.${option}`,
      message: expect.stringContaining("from 'memoir'"),
    }),
  );
});

it.each(Object.entries(DECLARING))("does not enforce %s with constraints: 'external'", (_, tasks) => {
  const store = createStore({ tables: { queues, tasks }, constraints: 'external' });
  for (const id of ['t1', 't2']) store.transact((tx) => tx.tasks.insert({ id, queue: 'unknown', until: 1 }));
  expect(store.now().tasks.size).toBe(2);
});

it.each(['projections', 'events', 'snapshot', 'history'])('says that the option %s needs the full store', (name) => {
  expect(() => createStore({ tables: { queues }, [name]: [] })).toThrow(
    expect.objectContaining({ path: name, message: expect.stringContaining("from 'memoir'") }),
  );
});

it('refuses other values of constraints', () => {
  expect(() => createStore({ tables: { queues }, constraints: true as never })).toThrow(/must be 'external'/);
});

it('runs a Standard Schema, and finds a repeated id', () => {
  const users = table(z.object({ id: z.string(), role: z.string().default('user') }), { primaryKey: 'id' });
  const store = createStore({ tables: { users } });
  const add = () => store.transact((tx) => tx.users.insert({ id: 'u1' }), { id: 'request' });
  add();
  expect(add()).toMatchObject({ repeated: true, offset: 1 });
  expect(store.now().users.get('u1')).toEqual({ id: 'u1', role: 'user' });
});

it('frees the past states outside `keep` or before `compact`, and stays readable after close', async () => {
  const store = createStore({ tables: { queues }, keep: { batches: 3 } });
  for (const name of 'abcde') store.transact((tx) => tx.queues.insert({ name }));
  expect(store.read(() => store.retainedFrom)).toBe(3);
  expect(() => store.asOf(1)).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
  store.compact(5);
  expect(() => store.asOf(3)).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
  const batches = store.follow({ from: 5 });
  expect((await batches.next()).value).toMatchObject({ offset: 5 });
  store.close();
  expect([(await batches.next()).done, store.asOf(4).queues.size]).toEqual([true, 4]);
  expect(() => store.transact(() => {})).toThrow(expect.objectContaining({ code: 'StoreClosed' }));
});

it('refuses to compact beyond the next offset, as for a time, and removes nothing', () => {
  const store = createStore({ tables: { queues } });
  store.transact((tx) => tx.queues.insert({ name: 'a' }));
  for (const before of [3, Date.now(), { lineage: store.lineage, offset: 3 }])
    expect(() => store.compact(before)).toThrow(expect.objectContaining({ code: 'OffsetInFuture', head: 1 }));
  expect(store.retainedFrom).toBe(1);
  store.compact(2);
  expect(store.retainedFrom).toBe(2);
});
