import { posix } from 'node:path';

import type { Author, Change, Commit } from './commit.ts';
import type { CommitRow, History, Tx } from './tables.ts';

/** Adds a commit in one transaction, whose id is that of the commit. An empty commit also adds a row. */
export function importCommit(store: History, commit: Commit): void {
  const { id, parents, authoredAt, committedAt, subject, changes } = commit;
  const author = authorId(commit.author);
  store.transact(
    (tx) => {
      countCommit(tx, author, commit.author);
      const place = tx.commits.size + 1;
      const row = tx.commits.insert({ id, place, parents, author, authoredAt, committedAt, subject });
      for (const change of changes) applyChange(tx, row, change);
    },
    { id, meta: { actor: author, correlation: id } },
  );
}

/** The offset of the batch of a commit; undefined if it was not imported. */
export function offsetOf(store: History, id: string): number | undefined {
  // The row may have been deleted and restored when HEAD moved. Its first change is the import.
  return store.history('commits', id)[0]?.offset;
}

/**
 * Returns the store to an earlier state, in one transaction made from `store.diff`.
 *
 * @param offset the state to return to
 * @param id the commit of HEAD, which is stored with the batch
 */
export function returnTo(store: History, offset: number, id: string): void {
  const changes = store.diff(store.head, offset);
  store.transact(
    (tx) => {
      // Deletes first, because the positions of commits are unique.
      for (const { table, key, after } of changes) if (after === undefined) tx[table].delete(key);
      for (const change of changes) {
        if (change.kind === 'delete') continue;
        if (change.table === 'commits') tx.commits.put(change.after);
        else if (change.table === 'authors') tx.authors.put(change.after);
        else tx.files.put(change.after);
      }
    },
    { meta: { actor: 'git', correlation: id, reason: 'HEAD stands on another line of history' } },
  );
}

function authorId({ name, email }: Author): string {
  return `${name} <${email}>`;
}

function countCommit(tx: Tx, id: string, { name, email }: Author): void {
  const known = tx.authors.get(id);
  if (known === undefined) tx.authors.insert({ id, name, email, commits: 1 });
  else tx.authors.update(id, { commits: known.commits + 1 });
}

function applyChange(tx: Tx, { id, author }: CommitRow, change: Change): void {
  const { path, mode, blob, lines } = change;
  if (change.kind === 'delete') {
    tx.files.delete(path);
    return;
  }
  const before = tx.files.get(path);
  tx.files.put({
    // Reuses the strings of the previous row, as new ones would need as much memory again.
    path: before?.path ?? path,
    mode,
    blob,
    extension: before?.extension ?? extensionOf(path),
    added: lines?.added ?? null,
    deleted: lines?.deleted ?? null,
    commit: id,
    author,
  });
}

/** The extension of a path without its dot: `ts` for `a.ts`, and an empty string for `.gitignore`. */
function extensionOf(path: string): string {
  return posix.extname(path).slice(1);
}
