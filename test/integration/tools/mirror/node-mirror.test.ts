import { describe, expect, it } from 'vitest';

import { mirror } from '../../../../src/entries/mirror.js';
import { openSqliteFile } from '../../../support/mirror/sqlite-file.js';
import { testCluster, v1, v2, type TestNode } from '../../../support/state-machines/nodes.js';

describe('a mirror of the store of a node', () => {
  it('has the columns of its release during a deploy, and goes on after it', async () => {
    const { open } = testCluster({ hasFolders: true });
    const old = await open('n1', { ...v1, environment: 'test' });
    await old.run('add', { id: 'a', name: 'web' });
    const next = { ...v2, environment: 'test' };
    const node = await open('n2', next);
    const sqlite = openSqliteFile();
    await using copy = mirror(node.store, { sqlite, tables: ['jobs'] });
    await node.read(() => undefined);
    await copy.sync();
    await old.close();
    await open('n1', next);
    await node.run('add', { id: 'b', name: 'mail', urgent: true });
    await copy.sync();
    expect(sqlite.prepare('select id, urgent from jobs').all()).toEqual([
      { id: 'a', urgent: 0n },
      { id: 'b', urgent: 1n },
    ]);
  });

  it('waits until a new node has joined its cluster, but stays as it is for a new cluster', async () => {
    const { open } = testCluster({ hasFolders: true });
    const options = { ...v1, environment: 'test' };
    const errors: unknown[] = [];
    const sqlite = openSqliteFile();
    const syncOnce = async ({ store }: TestNode) => {
      await using copy = mirror(store, { sqlite, tables: ['jobs'], onError: (error) => errors.push(error) });
      await copy.sync();
    };
    const first = await open('n1', options);
    await first.run('add', { id: 'a', name: 'web' });
    await syncOnce(first);
    await syncOnce(await open('n2', options));
    expect(errors).toEqual([]);
    const empty = await testCluster({ hasFolders: true }).open('n1', options);
    await expect(syncOnce(empty)).rejects.toThrow('may be their only copy');
    expect(sqlite.prepare('select id from jobs').all()).toEqual([{ id: 'a' }]);
  });
});
