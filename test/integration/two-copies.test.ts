import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';

import { testFolder } from '../support/folders/temporary-folders.js';

/** Loads memoir with classes and module state of its own, and defines an application with it, as each bundle does. */
async function loadCopy() {
  vi.resetModules();
  const memoir = {
    ...(await import('../../src/entries/index.js')),
    ...(await import('../../src/entries/client.js')),
    ...(await import('../../src/entries/commands.js')),
    ...(await import('../../src/entries/log-file.js')),
    ...(await import('../../src/entries/query.js')),
    ...(await import('../../src/entries/server.js')),
  };
  const lists = memoir.table(z.object({ id: z.string() }), { primaryKey: 'id' });
  const tasks = memoir.table(z.object({ id: z.string(), listId: z.string(), due: z.date() }), {
    primaryKey: 'id',
    references: { list: { fields: ['listId'], to: () => lists } },
  });
  const tables = { lists, tasks };
  const command = memoir.commandOn(tables).forUser();
  const Id = memoir.withShape(z.string().min(2), t.string);
  const commands = {
    add: command(Id, (tx, id) => void tx.tasks.insert({ id, listId: 'home', due: new Date(5) }), { allow: true }),
    get: command(z.string(), (tx, id) => tx.tasks.getOrThrow(id), { allow: true }),
  };
  const all = memoir.queryOn(tables)('tasks', { with: { list: true }, limit: 5 });
  return { ...memoir, tables, commands, all };
}

const first = await loadCopy();
const second = await loadCopy();
const TASK = { id: 't1', listId: 'home', due: new Date(5) };

function storeOfFirst() {
  const store = first.createStore({ tables: { ...first.tables, ...first.sessionTables() } });
  store.transact((tx) => tx.lists.insert({ id: 'home' }));
  return store;
}

describe('with two copies of memoir in a process', () => {
  it('instanceof recognizes the errors of both, and tells subclasses apart', () => {
    class Special extends second.MemoirError {}
    const error = new first.MemoirError('Defect', 'from the first');
    expect(first.MemoirError).not.toBe(second.MemoirError);
    expect([error instanceof second.MemoirError, error instanceof Special]).toEqual([true, false]);
    const special = new Special('Defect', 'from a subclass');
    expect([special instanceof first.MemoirError, special instanceof Special]).toEqual([true, true]);
    const others: unknown[] = [new Error('plain'), null, 'text', Object.create(null), first.MemoirError.prototype];
    expect(others.filter((other) => other instanceof second.MemoirError)).toEqual([]);
  });

  it.each([
    ['the store', first],
    ['the handler', second],
  ])("a handler serves the other's store, with the commands of %s", async (_, { commands }) => {
    const user = { id: 'ada' };
    const access = { lists: { read: true }, tasks: { read: true } };
    const onError = vi.fn();
    const handler = second.serve(storeOfFirst(), { commands, access, onError, authenticate: () => ({ user }) });
    const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
    const client = second.connect({ url: 'http://tasks.test', tables: second.tables, commands, user, fetch });
    onTestFinished(() => client.close().then(() => handler.close()));
    const subscription = client.live(first.all).subscribe();
    onTestFinished(() => subscription.unsubscribe());

    await client.run('add', 't1');
    await expect.poll(() => client.peek(first.all).value).toEqual([{ ...TASK, list: { id: 'home' } }]);
    await expect(client.run('add', 't')).rejects.toMatchObject({ code: 'RowInvalid' });
    await expect(client.run('add', 't1')).rejects.toMatchObject({ code: 'UniqueViolation' });
    await expect(client.run('get', 't2')).rejects.toMatchObject({ code: 'RowNotFound' });
    expect((await handler(new Request('http://tasks.test/openapi.json'))).status).toBe(200);
    expect(onError).not.toHaveBeenCalled();
  });

  it("a store runs the other's queries", async () => {
    const store = storeOfFirst();
    const emitted: unknown[] = [];
    const subscription = store.live(second.all).subscribe((rows) => emitted.push(rows));
    store.transact((tx) => tx.tasks.insert(TASK));
    subscription.unsubscribe();
    const rows = [{ ...TASK, list: { id: 'home' } }];
    expect([store.read(second.all), emitted]).toEqual([rows, [[], rows]]);
    expect((await firstValueFrom(first.growingList(store, second.all))).value).toEqual(rows);
    await expect(firstValueFrom(store.live(first.changesOf(second.all)))).resolves.toBeDefined();
  });

  it("a store refuses the other's definitions, and names the remedy", () => {
    const { tables } = first;
    const events = { Done: second.event(t.strict({ by: t.string }), { aliases: ['Finished'] }) };
    const remedy = /from (table|event)\(\) of another copy of memoir.*serverExternalPackages/;
    expect(() => first.createStore({ tables: second.tables })).toThrow(remedy);
    expect(() => first.createStore({ tables, events })).toThrow(remedy);
    expect(() => second.queryOn(tables)).toThrow(remedy);
  });

  it('the second to open a folder is told to share the store', async () => {
    const dir = testFolder();
    await using _store = await first.openStore({ tables: first.tables, log: first.fileLog({ dir }) });
    const again = second.openStore({ tables: second.tables, log: second.fileLog({ dir }) });
    await expect(again).rejects.toThrow(/open for writing in this process.*globalThis/);
  });
});
