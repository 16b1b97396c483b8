import type { CommitRow, Db, FileRow, History } from './tables.ts';

/** A query of one state: a function of a view, which works on present and past states and as a live query. */
export type Question<A> = (db: Db) => A;

export interface Summary {
  readonly commits: number;
  readonly authors: number;
  readonly files: number;
  readonly latest: CommitRow | undefined;
}

export const summary: Question<Summary> = ({ commits, authors, files }) => ({
  commits: commits.size,
  authors: authors.size,
  files: files.size,
  latest: commits.last('byPlace'),
});

/** The files of the tree, sorted by path. */
export const tree: Question<Iterable<FileRow>> = ({ files }) => files.scan();

/**
 * The same commit as `git rev-list -1 --first-parent --before=DATE`: the newest in the history whose date is not later.
 * This is a scan instead of a lookup, since dates do not always increase. It usually ends early.
 */
export const commitBy =
  (seconds: number): Question<CommitRow | undefined> =>
  ({ commits }) => {
    for (const commit of commits.scan('byPlace', { reverse: true })) if (commit.committedAt <= seconds) return commit;
    return undefined;
  };

/** The commit at a position in the history, from 1. */
export const commitAt =
  (place: number): Question<CommitRow | undefined> =>
  ({ commits }) =>
    commits.find('byPlace', place);

export interface FileEvent {
  readonly commit: CommitRow;
  readonly before: FileRow | undefined;
  readonly after: FileRow | undefined;
}

/** The changes of a file in the current history, oldest first. */
export function historyOf(store: History, path: string): readonly FileEvent[] {
  const { commits } = store.now();
  return store.history('files', path).flatMap(({ id, before, after }) => {
    // Skips commits of rewritten history, and the batches that returned to an earlier state.
    const commit = id === undefined ? undefined : commits.get(id);
    return commit === undefined ? [] : [{ commit, before, after }];
  });
}

/** A file that differs between two states. */
export interface FileDifference {
  readonly path: string;
  readonly before: FileRow | undefined;
  readonly after: FileRow | undefined;
}

/** The files whose content or mode differs between the states at two offsets. */
export function differences(store: History, from: number, to: number): readonly FileDifference[] {
  return store.diff(from, to).flatMap((change) => {
    if (change.table !== 'files') return [];
    const { key: path, before, after } = change;
    // The row of a file also changes if its content was changed and reverted.
    return before?.blob === after?.blob && before?.mode === after?.mode ? [] : [{ path, before, after }];
  });
}
