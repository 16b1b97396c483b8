import { describe, expect, it } from 'vitest';

import type { Commit } from '../../../../examples/git-time-machine/commit.js';
import { importCommit } from '../../../../examples/git-time-machine/importer.js';
import { createHistory, type History } from '../../../../examples/git-time-machine/tables.js';
import { showChanges } from '../../../../examples/git-time-machine/tour-changes.js';
import { showCluster } from '../../../../examples/git-time-machine/tour-cluster.js';
import { showPast } from '../../../../examples/git-time-machine/tour-past.js';

/** A store with a commit a day. Each lists the paths that it writes, and with `-` before them those that it deletes. */
function storeWith(...commits: readonly (readonly string[])[]): History {
  const store = createHistory();
  for (const [i, paths] of commits.entries()) {
    const time = Date.UTC(2024, 0, i + 1) / 1000;
    const changes: Commit['changes'] = paths.map((path) => ({
      kind: path.startsWith('-') ? 'delete' : 'put',
      path: path.replace(/^-/, ''),
      mode: '100644',
      blob: `${i}`,
    }));
    const author = { name: 'Ada', email: 'ada@example.com' };
    const subject = `Day ${i + 1}`;
    importCommit(store, { id: `${i}`, parents: [], author, authoredAt: time, committedAt: time, subject, changes });
  }
  return store;
}

const chartOf = async (store: History): Promise<string[]> => (await showPast(store)).slice(3);

describe('the tour', () => {
  it('streams the three newest transactions', async () => {
    const lines = await showChanges(storeWith(['a.ts'], ['a.ts', 'b.ts'], [], ['-a.ts']));
    expect(lines.slice(1)).toEqual([
      '> store.changes({ from: 2 })',
      '  #2 Day 2',
      '       update a.ts, and 1 more change',
      '  #3 Day 3',
      '       no file changed',
      '  #4 Day 4',
      '       delete a.ts',
    ]);
  });

  it('charts the two most common types, also at commits that change no count', async () => {
    const store = storeWith(['a.ts'], ['b.ts', 'c.ts', 'd.ts', 'a.go', 'x', 'y'], ['a.ts'], ['-b.ts']);
    expect(await chartOf(store)).toEqual([
      '  after  date        .ts files             no extension',
      '  #1     2024-01-01  █████ 1               0',
      '  #2     2024-01-02  ██████████████████ 4  ██████████████████ 2',
      '  #3     2024-01-03  ██████████████████ 4  ██████████████████ 2',
      '  #4     2024-01-04  ██████████████ 3      ██████████████████ 2',
    ]);
  });

  it('charts seven evenly spaced commits of a long history', async () => {
    const [, ...rows] = await chartOf(storeWith(...Array.from({ length: 21 }, (_, i) => [`${i}.ts`])));
    expect(rows.map((row) => Number(row.split(' ').at(-1)))).toEqual([3, 6, 9, 12, 15, 18, 21]);
  });

  it('shows a single commit, as in a shallow clone, also without files', async () => {
    expect(await showChanges(storeWith(['a.ts']))).toContain('       insert a.ts');
    expect(await chartOf(storeWith(['a.ts']))).toContain('  #1     2024-01-01  ██████████████████ 1');
    expect(await chartOf(storeWith([]))).toEqual(['  The newest commit has no files to chart.']);
  });

  it('prints no control characters from paths', async () => {
    const store = storeWith(['a.\x1b[31m']);
    expect([...(await showChanges(store)), ...(await showPast(store))].join('')).not.toContain('\x1b');
  });

  it('shows three nodes that agree after their leader has stopped', async () => {
    expect((await showCluster()).slice(2)).toEqual([
      "> a.run('addJob', 'build')    committed by the leader, a",
      '> a.close()                   the leader stops, and b takes over',
      "> c.run('addJob', 'deploy')   committed by the leader, b",
      "> a = start('a')              a returns, and catches up",
      '> node.read((db) => [...db.jobs.scan()])',
      '  node a has the jobs: build, deploy',
      '  node b has the jobs: build, deploy',
      '  node c has the jobs: build, deploy',
    ]);
  });
});
