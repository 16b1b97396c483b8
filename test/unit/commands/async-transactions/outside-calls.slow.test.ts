import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { commandOn, sessionTables } from '../../../../src/entries/commands.js';
import { openStore, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

const tables = { rooms: table(z.object({ id: z.string() }), { primaryKey: 'id' }), ...sessionTables() };
const commands = { add: commandOn(tables)(z.string(), (tx, id) => void tx.rooms.insert({ id })) };
const connect = () => Promise.resolve(new BlockMedium().open({ random: () => 1, delayMs: 0 }));
const NESTED = { code: 'NestedTransaction' };

describe('a write in the body of transactAsync', () => {
  it.each([
    ['a folder', () => fileLog({ dir: testFolder() })],
    ['a shared log', () => sharedLog(connect, { name: 'test', writers: 'many' })],
  ])('rejects on %s, while a concurrent write commits', async (_, log) => {
    await using store = await openStore({ tables, commands, log: log(), retain: 'all' });
    const put = (id: string) => store.transact((tx) => tx.rooms.put({ id }));
    const refused = Promise.withResolvers<void>();
    const concurrent = refused.promise.then(() => put('concurrent'));
    await store.transactAsync(async () => {
      await expect(put('inner')).rejects.toMatchObject(NESTED);
      await expect(store.run('add', 'later', { id: 'call' })).rejects.toMatchObject(NESTED);
      refused.resolve();
      await concurrent;
    });
    expect(store.stats().writes.refused).toEqual({ NestedTransaction: 2 });
    await store.run('add', 'later', { id: 'call' });
    expect(Array.from(store.now().rooms.scan(), ({ id }) => id)).toEqual(['concurrent', 'later']);
  });
});
