import type { Buffer } from 'node:buffer';

import { expect } from 'vitest';

import type { Change, Commit } from '../../../examples/git-time-machine/commit.js';
import { readCommits } from '../../../examples/git-time-machine/git-log.js';
import { openRepository } from '../../../examples/git-time-machine/git-repository.js';
import { formatTree } from '../../../examples/git-time-machine/ls-tree.js';
import { collect } from '../async/async-iterables.js';
import { git } from './git-fast-import.js';

/** The files of a tree by path. */
export type Tree = Map<string, Change>;

/** Applies the changes of a commit. Fails if it changes a path twice or removes a missing one. */
export function applyChanges(tree: Tree, changes: readonly Change[]): void {
  expect(new Set(changes.map(({ path }) => path)).size).toBe(changes.length);
  for (const change of changes)
    if (change.kind === 'put') tree.set(change.path, change);
    else if (!tree.delete(change.path)) throw new Error(`${change.path} was removed, but did not exist`);
}

/** Reads a history, and compares the tree after each commit, or each for which `isChecked`, with `git ls-tree -r`. */
export async function expectTreesOf(
  path: string,
  { isChecked = () => true }: { readonly isChecked?: (i: number) => boolean } = {},
): Promise<Commit[]> {
  const repository = await openRepository(path);
  const commits = await collect(readCommits(repository));
  const tree: Tree = new Map();
  for (const [i, commit] of commits.entries()) {
    applyChanges(tree, commit.changes);
    if (!isChecked(i)) continue;
    expectSameBytes(formatTree(tree.values(), repository), git(path, 'ls-tree', '-r', commit.id), commit.id);
  }
  return commits;
}

/** Compares buffers, as text only if they differ: to compare long buffers takes `expect` minutes. */
export function expectSameBytes(actual: Buffer, expected: Buffer, what: string): void {
  if (!actual.equals(expected)) expect(actual.toString('latin1'), what).toBe(expected.toString('latin1'));
}
