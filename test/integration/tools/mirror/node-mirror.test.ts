import { describe, expect, it } from 'vitest';

import { mirror } from '../../../../src/entries/mirror.js';
import { openSqliteFile } from '../../../support/mirror/sqlite-file.js';
import { fakeNode } from '../../../support/state-machines/replaced-machines.js';

describe('a mirror of the store of a node', () => {
  it('goes on after an activation, with the columns of the next release', async () => {
    const node = fakeNode();
    const sqlite = openSqliteFile();
    await using copy = mirror(node.store, { sqlite, tables: ['tasks'] });
    node.run('task', 'a');
    await copy.sync();
    await node.activate();
    node.run('task', 'b');
    await copy.sync();
    expect(sqlite.prepare('select id, owner from tasks').all()).toEqual([
      { id: 'a', owner: null },
      { id: 'b', owner: null },
    ]);
  });
});
