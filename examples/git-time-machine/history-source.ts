import type { Commit } from './commit.ts';
import { type CommitRange, readCommits } from './git-log.ts';
import { type GitRepository, readLine, resolveCommit, resolveDate } from './git-repository.ts';
import type { TreeFormat } from './ls-tree.ts';
import { say } from './terminal.ts';

/** The source of a history: a git repository, or the recorded history of this example. */
export interface HistorySource {
  /** The name for messages. */
  readonly name: string;
  /** Undefined for the recorded history. */
  readonly repository?: GitRepository;
  /** How git prints trees there. */
  readonly format: TreeFormat;
  /** Returns the id of a commit. @throws `GitError` `UnknownRevision`, `NoCommits` */
  resolve(revision: string): string | Promise<string>;
  /** Returns the seconds since 1970 for a date. git's result can differ from `seconds`, the correct one. */
  dateOf(date: string, seconds: number): number | Promise<number>;
  /** The ids of the first-parent history up to a commit, newest first. */
  line(to: string): Iterable<string> | AsyncIterable<string>;
  /** The commits of a range, oldest first; see `readCommits`. */
  read(range: CommitRange): Iterable<Commit> | AsyncIterable<Commit>;
}

export function gitSource(repository: GitRepository): HistorySource {
  return {
    name: repository.path,
    repository,
    format: repository,
    resolve: (revision) => resolveCommit(repository, revision),
    dateOf: async (date, seconds) => {
      const taken = await resolveDate(repository, date);
      if (taken !== seconds) say(`git reads the date ${date} as ${taken} seconds since 1970, which is used here, too`);
      return taken;
    },
    line: (to) => readLine(repository, to),
    read: (range) => readCommits(repository, range),
  };
}
