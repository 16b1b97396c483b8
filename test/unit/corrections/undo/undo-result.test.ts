import * as t from 'io-ts';
import { describe, expect, expectTypeOf, it } from 'vitest';

import { commandOn, sessionTables } from '../../../../src/entries/commands.js';
import { openNode } from '../../../../src/entries/fsm.js';
import { createStore, openStore, table, type DurableStore, type Undone } from '../../../../src/entries/index.js';
import { localCluster } from '../../../../src/tools/testing/local-cluster.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const tables = { notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };

describe.each([
  ['in memory', () => Promise.resolve(createStore({ tables }))],
  ['on a stored log', () => openStore({ tables, log: new MemoryMedium().plan() })],
])('undo of a result %s', (_, open) => {
  async function start() {
    const store = (await open()) as DurableStore<typeof tables>;
    const save = (id: string, text: string, options = {}) =>
      store.transact((tx) => tx.notes.put({ id, text }), options);
    return { store, save, ids: () => [...store.now().notes.scan()].map(({ id }) => id) };
  }

  it('takes back that transaction, and redoes it by the result of the undo', async () => {
    const { store, save, ids } = await start();
    const saved = await save('ada', 'late');
    await save('bo', '');
    const undone = await store.undo(saved);
    expect([undone, ids()]).toMatchObject([{ meta: { undoes: 1 } }, ['bo']]);
    await store.undo(undone);
    expect(ids()).toEqual(['ada', 'bo']);
  });

  it('takes back the first batch of a repeated transaction, or a batch of the store', async () => {
    const { store, save, ids } = await start();
    await save('ada', 'late', { id: 'request' });
    await save('bo', '');
    await store.undo(await save('ada', 'late', { id: 'request' }));
    expect(ids()).toEqual(['bo']);
    await store.undo(await store.batch(2));
    expect(ids()).toEqual([]);
  });

  it('does nothing for a transaction that has changed nothing', async () => {
    const { store, save, ids } = await start();
    await save('ada', 'late');
    await save('bo', '');
    const unchanged = await save('ada', 'late');
    const nothing = { changes: [], events: [] };
    expect(await store.undo(unchanged)).toEqual({ ...nothing, appended: false, offset: 2, result: undefined });
    const preview = await store.undo(unchanged, { dryRun: true });
    expect(preview).toEqual({ ...nothing, conflicts: [], resolved: [], violations: [] });
    await store.undo({ ...unchanged, lineage: store.lineage });
    expect([store.head, ids()]).toEqual([2, ['ada', 'bo']]);
  });

  it('refuses a part of a result that does not tell whether it has appended a batch', async () => {
    const { store, save, ids } = await start();
    await save('ada', 'late');
    await save('bo', '');
    const { offset, changes } = await save('ada', 'late');
    await expect(async () => store.undo({ offset, changes })).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect(ids()).toEqual(['ada', 'bo']);
  });

  it('refuses the result of another log', async () => {
    const { store, save, ids } = await start();
    await save('ada', 'late');
    const foreign = createStore({ tables, clock: () => 1 }).transact((tx) => tx.notes.put({ id: 'bo', text: '' }));
    await expect(async () => store.undo(foreign)).rejects.toMatchObject({ code: 'LineageChanged' });
    expect(ids()).toEqual(['ada']);
  });
});

it('keeps the types of the other forms', () => {
  const store = createStore({ tables });
  const { offset } = store.transact((tx) => tx.notes.put({ id: 'ada', text: '' }));
  expectTypeOf(store.undo(JSON.parse(`${offset}`))).toEqualTypeOf<Undone<typeof tables>>();
  expectTypeOf(store.undo({ ...store.batch(2), lineage: store.lineage })).toEqualTypeOf<Undone<typeof tables>>();
  expectTypeOf<Parameters<typeof store.undo>[0]>().toExtend<number | { readonly lineage: string }>();
  expect(store.now().notes.size).toBe(1);
});

const put = commandOn(tables)(t.string, (tx, id) => void tx.notes.put({ id, text: '' }));
const definitions = { tables: { ...tables, ...sessionTables() }, commands: { put } };
const openMember = () => openNode({ ...definitions, consensus: localCluster().member('a') });

describe.each([
  ['a store', () => openStore({ ...definitions, log: new MemoryMedium().plan() })],
  ['a node', openMember],
])('undo of the result of a command on %s', (_, open) => {
  type Runner = Awaited<ReturnType<typeof openMember>>;
  const idsOf = (runner: Runner) => runner.read((db) => Array.from(db.notes.scan(), ({ id }) => id));

  it('takes back that command', async () => {
    await using runner = (await open()) as Runner;
    const first = await runner.run('put', 'ada', { id: 'request' });
    await runner.run('put', 'bo');
    await runner.undo(first);
    expect(await idsOf(runner)).toEqual(['bo']);
  });

  it('takes back the original batch of a repeated command', async () => {
    await using runner = (await open()) as Runner;
    await runner.run('put', 'ada', { id: 'request' });
    await runner.run('put', 'bo');
    await runner.undo(await runner.run('put', 'ada', { id: 'request' }));
    expect(await idsOf(runner)).toEqual(['bo']);
  });

  it('keeps the batch of another caller if the command has written nothing, or its outcome has no offset', async () => {
    await using runner = (await open()) as Runner;
    await runner.run('put', 'ada', { id: 'request' });
    const store = (runner as Partial<Runner>).store ?? (runner as unknown as Runner['store']);
    await store.transact((tx) => {
      const { offset: _offset, index: _index, ...older } = tx['memoir.commandIds'].get(['memoir.node', 'request'])!;
      tx['memoir.commandIds'].put(older);
    });
    const { offset } = await runner.run('put', 'bo');
    const repeated = await runner.run('put', 'ada', { id: 'request' });
    expect(repeated).toMatchObject({ offset, repeated: true, hasLaterOffset: true });
    await expect(runner.undo(repeated)).rejects.toThrow('stored without an offset');
    await runner.undo(await runner.run('put', 'ada'));
    expect(await idsOf(runner)).toEqual(['ada', 'bo']);
  });
});
