import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { bytes, createStore, date, openStore, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf } from '../../../../support/servers/served-desk.js';

const tables = { files: table(t.strict({ id: t.bigint, at: date, data: bytes }), { primaryKey: 'id' }) };
const file = (id: number) => ({ id: BigInt(id), at: new Date(id), data: Uint8Array.of(id) });
const options = { authenticate, access: { files: { read: true } }, secret: 'x'.repeat(32) };
const FILES = [{ from: 'files' }];

describe('the sync stream of', () => {
  it('a store in files resumes after a restart, but not across an erasure before it', async () => {
    const dir = testFolder();
    const open = () => openStore({ tables, log: fileLog({ dir }) });
    let store = await open();
    await store.transact((tx) => [1, 2, 3].map((id) => tx.files.insert(file(id))));
    let mirror = await callerOf(serve(store, options), 'ada').sync(FILES);
    await mirror.next();
    const restart = async () => {
      await store.close();
      store = await open();
      mirror = await callerOf(serve(store, options), 'ada').sync(FILES, mirror);
      return mirror.next();
    };
    await store.transact((tx) => [tx.files.delete(1n), tx.files.insert(file(4))]);
    expect(await restart()).toMatchObject({ type: 'delta', put: { files: [file(4)] }, delete: { files: [[1n]] } });
    await store.erase({ table: 'files', key: 1n });
    expect(await restart()).toMatchObject({ type: 'state', put: { files: [file(2), file(3), file(4)] } });
    await store.close();
  });

  it('a state machine sends rows together with the sequence number of the last applied command', async () => {
    const commands = { add: commandOn(tables)(t.number, (tx, id) => void tx.files.insert(file(id)), { allow: true }) };
    using fsm = createFsm({ tables: { ...tables, ...sessionTables() }, commands, lineage: 'files' });
    let index = 0;
    const propose = (data: Uint8Array) => fsm.apply({ index: ++index, term: 1, data });
    const ada = callerOf(serve(fsm, { ...options, commands, propose }), 'ada');
    const mirror = await ada.sync(FILES, undefined, { clients: ['c'] });
    await mirror.next();
    await ada.post('commands', { client: 'c', commands: [{ sequence: 1, name: 'add', input: 5 }] });
    expect(await mirror.next()).toMatchObject({ put: { files: [file(5)] }, applied: { c: 1 } });
    expect((await (await ada.sync(FILES, mirror)).next()).type).toBe('delta');
  });

  it('a store ends at a restore, and the client then gets the restored state', async () => {
    const store = createStore({ tables });
    const saved = await store.snapshot().toBytes();
    store.transact((tx) => tx.files.insert(file(1)));
    const ada = callerOf(serve(store, options), 'ada');
    const mirror = await ada.sync(FILES);
    await mirror.next();
    await store.restore(saved);
    expect((await mirror.next()).problem).toMatchObject({ status: 503, code: 'LineageChanged' });
    const resumed = await ada.sync(FILES, mirror);
    expect([(await resumed.next()).type, resumed.rows]).toEqual(['state', {}]);
    store.close();
  });
});
