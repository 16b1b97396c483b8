import * as t from 'io-ts';
import { describe, it } from 'vitest';

import { createStore, openStore, table, type LogPlan, type Table, type ViewOf } from 'memoir';

import { store, Task } from './fixture.js';

declare const db: ViewOf<typeof store>;
const row = {
  id: 't1',
  queue: 'a',
  status: 'open',
  priority: 1,
  assignee: null,
  tags: [],
  labels: {},
} as const;

/** Does not call its argument, which the compiler checks. */
const typeCheckOnly = (_body: () => void | Promise<void>): void => undefined;

describe('the compiler rejects', () => {
  it('invalid definitions', () => {
    typeCheckOnly(() => {
      // @ts-expect-error a primary key that is not a field
      table(Task, { primaryKey: 'nope' });
      // @ts-expect-error an optional primary key
      table(t.partial({ id: t.string }), { primaryKey: 'id' });
      // @ts-expect-error a primary key that is an array
      table(Task, { primaryKey: 'tags' });
      // @ts-expect-error an array field needs { each }
      table(Task, { primaryKey: 'id', indexes: { bad: ['tags'] } });
      // @ts-expect-error { each } needs an array field
      table(Task, { primaryKey: 'id', indexes: { bad: { each: 'queue' } } });
      // @ts-expect-error { keys } needs a string map
      table(Task, { primaryKey: 'id', indexes: { bad: { keys: 'tags' } } });
      // @ts-expect-error an unknown field
      table(Task, { primaryKey: 'id', indexes: { bad: ['priorty'] } });
      // @ts-expect-error a computed key is an array
      table(Task, { primaryKey: 'id', indexes: { bad: { by: (task) => task.queue } } });
    });
  });

  it('writes to a read-only store', () => {
    typeCheckOnly(async () => {
      const log = {} as LogPlan;
      const reader = await openStore({ tables: { tasks: table(Task, { primaryKey: 'id' }) }, log, readOnly: true });
      reader.now().tasks.get('t1');
      // @ts-expect-error no writes
      await reader.transact(() => undefined);
      // @ts-expect-error no restore
      await reader.restore(new Uint8Array(0));
      // @ts-expect-error a limit for writes
      await openStore({ tables: { tasks: table(Task, { primaryKey: 'id' }) }, log, readOnly: true, rowBytesMax: 1 });
    });
  });

  it('invalid reads', () => {
    typeCheckOnly(() => {
      // @ts-expect-error no such table
      db.taks.get('t1');
      // @ts-expect-error no such index
      db.tasks.scan('byStatu');
      // @ts-expect-error a string that is not in the enum
      db.tasks.scan('byStatus', { prefix: ['opne'] });
      // @ts-expect-error a key part of the wrong type
      db.tasks.scan('byQueue', { gte: ['a', 'b'] });
      // @ts-expect-error more parts than the key has
      db.tasks.scan('byStatus', { prefix: ['open', 1] });
      // @ts-expect-error startsWith must end in a string
      db.tasks.scan('byQueue', { startsWith: ['a', 5] });
      // @ts-expect-error find needs a unique index
      db.tasks.find('byStatus', 'open');
      // @ts-expect-error find needs all parts of the key
      db.tasks.find('byName', 'a');
      // @ts-expect-error a primary key of two fields is a tuple
      db.seats.get('A');
      // @ts-expect-error a primary key of one field is not a tuple
      db.tasks.get(['t1']);
      // @ts-expect-error the row has no such field
      db.tasks.scan('byStatus', { filter: (task) => task.owner === 'ada' });
      // @ts-expect-error explain has the same parameters as scan
      db.tasks.explain('byStatus', { prefix: ['opne'] });
      // @ts-expect-error a page needs a limit
      db.tasks.page('byQueue', {});
    });
  });

  it('invalid writes', () => {
    typeCheckOnly(() => {
      // @ts-expect-error no writes on a view
      db.tasks.put(row);
      // @ts-expect-error rows are readonly
      db.tasks.getOrThrow('t1').queue = 'x';
      store.transact((tx) => {
        // @ts-expect-error a missing field
        tx.tasks.insert({ id: 't1' });
        // @ts-expect-error an unknown field
        tx.tasks.insert({ ...row, extra: 1 });
        // @ts-expect-error a string that is not in the enum
        tx.tasks.update('t1', { status: 'opne' });
      });
      // @ts-expect-error the body must be synchronous
      store.transact(async (tx) => {
        await Promise.resolve();
        tx.tasks.delete('t1');
      });
      // @ts-expect-error no such table
      store.transact((tx) => tx.task.delete('t1'));
    });
  });

  it('invalid schema changes', () => {
    typeCheckOnly(async () => {
      const either = Math.random() > 0.5 ? 'tasks' : 'seats';
      const name: string = 'byOwner';
      // @ts-expect-error no such table
      await store.addIndex('task', 'byOwner', ['queue']);
      // @ts-expect-error the name of the table must be one literal
      await store.addIndex(either, 'byOwner', ['row']);
      // @ts-expect-error the name must be a literal
      await store.addIndex('tasks', name, ['queue']);
      // @ts-expect-error the table already has this index
      await store.addIndex('tasks', 'byQueue', ['queue']);
      // @ts-expect-error primaryKey is a reserved name
      await store.addIndex('tasks', 'primaryKey', ['queue']);
      // @ts-expect-error no such field
      await store.addIndex('tasks', 'byOwner', ['owner']);
      // @ts-expect-error an array field needs { each }
      await store.addIndex('tasks', 'byOwner', ['tags']);
      const withIndex = await store.addIndex('tasks', 'byAssignee', ['assignee']);
      // @ts-expect-error a key part of the wrong type
      withIndex.now().tasks.scan('byAssignee', { prefix: [3] });
      // @ts-expect-error find needs a unique index
      withIndex.now().tasks.find('byAssignee', 'ada');
      // @ts-expect-error the original store type lacks the index
      store.now().tasks.scan('byAssignee');
      const withoutIndex = store.dropIndex('tasks', 'byQueue');
      // @ts-expect-error the index was dropped
      withoutIndex.now().tasks.scan('byQueue');
      // @ts-expect-error no such index
      store.dropIndex('tasks', 'byOwner');
      // @ts-expect-error the primary key cannot be dropped
      store.dropIndex('tasks', 'primaryKey');
      // @ts-expect-error the store already has this table
      store.addTable('tasks', table(Task, { primaryKey: 'id' }));
      // @ts-expect-error the name must be a literal
      store.addTable(name, table(Task, { primaryKey: 'id' }));
      // @ts-expect-error a definition must be created with table()
      store.addTable('more', { primaryKey: ['id'] });
      const loose: Record<string, Table> = {};
      // @ts-expect-error the tables of the store must be known to the compiler
      await createStore({ tables: loose }).addIndex('tasks', 'byOwner', ['queue']);
    });
  });

  it('invalid use of streams', () => {
    typeCheckOnly(() => {
      // @ts-expect-error no such table
      store.changes({ tables: ['task'] });
      // @ts-expect-error no such kind of change
      store.changes({ kinds: ['upsert'] });
      store.changes({ tables: ['seats'] }).subscribe((batch) => {
        // @ts-expect-error the stream has only changes of seats
        if (batch.changes[0]?.table === 'tasks') throw new Error();
      });
      const batch = store.transact((tx) => tx.tasks.size, { id: 'x' });
      // @ts-expect-error the result is undefined for a repeat
      batch.result.toFixed();
    });
  });
});
