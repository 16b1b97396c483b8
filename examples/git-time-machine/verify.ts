import { runGit } from './git.ts';
import type { GitRepository } from './git-repository.ts';
import { offsetOf } from './importer.ts';
import { formatTree } from './ls-tree.ts';
import { commitAt, tree } from './questions.ts';
import type { TimeMachine } from './time-machine.ts';

export interface Verification {
  readonly verified: number;
  /** The ids of commits whose trees differ from those of git. */
  readonly wrong: readonly string[];
}

/** Compares the trees of random commits with the output of `git ls-tree -r`. */
export async function verifyTrees(
  { store }: TimeMachine,
  repository: GitRepository,
  count: number,
): Promise<Verification> {
  const places = sample(store.now().commits.size, count);
  const wrong: string[] = [];
  for (const place of places) {
    const { id } = store.read(commitAt(place))!;
    using view = store.asOf(offsetOf(store, id)!);
    const ours = formatTree(tree(view), repository);
    if (!ours.equals(await runGit(repository.path, ['ls-tree', '-r', '--end-of-options', id]))) wrong.push(id);
  }
  return { verified: places.length, wrong };
}

/** Random numbers from 1 to `size`, without duplicates. */
function sample(size: number, count: number): number[] {
  const all = Array.from({ length: size }, (_, i) => i + 1);
  const wanted = Math.min(size, count);
  for (let i = 0; i < wanted; i++) {
    const other = i + Math.floor(Math.random() * (size - i));
    [all[i], all[other]] = [all[other]!, all[i]!];
  }
  return all.slice(0, wanted);
}
