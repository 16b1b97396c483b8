import type { Commit } from './commit.ts';
import { type GitRepository, resolveCommit } from './git-repository.ts';
import { GitError, streamGit } from './git.ts';
import { LOG_FORMAT, LogParser } from './log-parser.ts';

export interface CommitRange {
  /** The commit before the first one to read. By default, the history is read from its root. */
  readonly from?: string | undefined;
  /** The last commit to read. The default is HEAD. */
  readonly to?: string | undefined;
  /**
   * Whether to count lines. git must compare the contents for it, which takes about twice as long. The default is true,
   * except in a partial clone, which would have to fetch all contents.
   */
  readonly lines?: boolean | undefined;
}

/** Options that override the user's configuration and the attributes of paths. */
const CHANGES = [
  '--raw',
  '-z',
  '-r',
  '--no-abbrev',
  '--no-renames',
  '--ignore-submodules=none',
  '--no-relative',
  '--no-ext-diff', // runs no program that a repository configures
  '--no-textconv',
  '-O/dev/null', // ignores diff.orderFile, which may not exist
];

const LOG = [
  '--first-parent',
  '--diff-merges=first-parent',
  '--reverse',
  '--root', // ignores log.showRoot
  '--no-show-signature',
  '--encoding=UTF-8',
  `--format=tformat:${LOG_FORMAT}`,
];

/**
 * Reads the first-parent history, oldest commit first. Applying the changes of all commits to the tree of `from`, or to
 * an empty tree, results in the tree of each commit.
 *
 * Throws `HistoryDiverged` before the first commit if `from` is not in the first-parent history of `to`.
 */
export async function* readCommits(
  repository: GitRepository,
  { from, to = 'HEAD', lines = !repository.partial }: CommitRange = {},
): AsyncGenerator<Commit, void, undefined> {
  const [start, end] = await Promise.all([
    from === undefined ? undefined : resolveCommit(repository, from),
    resolveCommit(repository, to),
  ]);
  if (start === end) return;
  let last = start;
  for await (const commit of log(repository.path, logArguments(start, end, lines))) {
    if (commit.parents[0] !== last) throw diverged(repository, last, commit.id);
    last = commit.id;
    yield commit;
  }
  if (last !== end) throw diverged(repository, last, end);
}

async function* log(path: string, args: readonly string[]): AsyncGenerator<Commit, void, undefined> {
  const parser = new LogParser();
  for await (const chunk of streamGit(path, args)) yield* parser.push(chunk);
  yield* parser.end();
}

/** The arguments of git for the commits after `start` up to `end`, in the format of `LogParser`. */
export function logArguments(start: string | undefined, end: string, lines: boolean): string[] {
  const range = start === undefined ? [end] : [end, `^${start}`];
  return ['log', ...LOG, ...CHANGES, ...(lines ? ['--numstat'] : []), '--end-of-options', ...range, '--'];
}

function diverged({ path }: GitRepository, from: string | undefined, to: string): GitError {
  if (from === undefined) return new GitError('GitFailed', `git log printed no parent of ${to} in ${path}`);
  return new GitError(
    'HistoryDiverged',
    `${to} does not follow ${from} along first parents in ${path}: its history was rewritten. Read it from the root`,
  );
}
