import { beforeAll, describe, expect, it } from 'vitest';

import { statusOf } from '../../../../examples/git-time-machine/name-status.js';
import {
  commitAt,
  commitBy,
  differences,
  historyOf,
  summary,
  tree,
} from '../../../../examples/git-time-machine/questions.js';
import { loadRecordedHistory, recordedSource } from '../../../../examples/git-time-machine/recorded-history.js';
import type { FileRow } from '../../../../examples/git-time-machine/tables.js';
import { TimeMachine } from '../../../../examples/git-time-machine/time-machine.js';

const commits = loadRecordedHistory();
const machine = new TimeMachine(recordedSource(commits));
const { store } = machine;
const paths = (files: readonly FileRow[]): string[] => files.map(({ path }) => path);

beforeAll(async () => machine.catchUp());

describe('a query of one state', () => {
  it('counts commits, authors and files, now and in past states', () => {
    expect(store.read(summary)).toMatchObject({ commits: 15, authors: 4, files: 48, latest: { place: 15 } });
    expect(summary(store.asOf(2))).toMatchObject({ commits: 2, authors: 1, files: 0, latest: { place: 2 } });
    expect(summary(store.asOf(0))).toEqual({ commits: 0, authors: 0, files: 0, latest: undefined });
  });

  it('lists the files by path, each with the commit that last changed it', () => {
    const files = [...tree(store.asOf(3))];
    expect(paths(files)).toEqual(['README.md', 'bin/run', 'image.png', 'src/main.ts']);
    expect(files[1]).toMatchObject({ mode: '100755', extension: '', added: 1, deleted: 0, commit: commits[2]!.id });
    expect(files[2]).toMatchObject({ extension: 'png', added: null, deleted: null });
  });

  it('finds a commit by its position, and the newest one committed by a given time', () => {
    expect(store.read(commitAt(3))).toMatchObject({ id: commits[2]!.id });
    expect(store.read(commitAt(16))).toBeUndefined();
    // Its committer's clock was a year behind, so it is the newest commit with a date up to its own.
    const late = commits.findIndex(({ subject }) => subject === 'Go back in time');
    expect(store.read(commitBy(commits[late]!.committedAt))?.place).toBe(late + 1);
    expect(store.read(commitBy(commits[late]!.committedAt - 1))).toBeUndefined();
    expect(commitBy(commits[3]!.committedAt)(store.asOf(5))?.place).toBe(4);
  });
});

describe('a query of the log', () => {
  it('returns the history of a file', () => {
    expect(historyOf(store, 'README.md').map((event) => [statusOf(event), event.commit.place])).toEqual([
      ['A', 1],
      ['D', 2],
      ['A', 3],
      ['M', 7],
      ['M', 13],
    ]);
    expect(historyOf(store, 'nothing')).toEqual([]);
  });

  it('returns the files that differ between two states, in both directions', () => {
    const changed = differences(store, 5, 6).map((one) => [statusOf(one), one.path]);
    expect(changed).toEqual(
      expect.arrayContaining([
        ['D', 'src/main.ts'],
        ['A', 'lib/main.ts'],
        ['A', 'lib/index.ts'],
      ]),
    );
    expect(differences(store, 6, 5).map((one) => [statusOf(one), one.path])).toContainEqual(['D', 'lib/main.ts']);
    expect(differences(store, 6, 7).map((one) => [statusOf(one), one.path])).toEqual([
      ['M', 'README.md'],
      ['M', 'bin/run'],
    ]);
    expect(differences(store, 10, 11).map(statusOf)).toContain('T');
    expect(differences(store, 9, 9)).toEqual([]);
  });
});

describe('a live query', () => {
  it('emits a new result for each new commit', async () => {
    const growing = commits.slice(0, 3);
    const followed = new TimeMachine(recordedSource(growing));
    const results: unknown[] = [];
    followed.store.live(summary).subscribe(({ commits: count, files }) => results.push([count, files]));
    await followed.catchUp();
    growing.push(...commits.slice(3, 5));
    await followed.catchUp();
    expect(results).toEqual([
      [0, 0],
      [1, 2],
      [2, 0],
      [3, 4],
      [4, 34],
      [5, 41],
    ]);
  });
});
