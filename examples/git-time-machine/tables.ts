import * as t from 'io-ts';
import { createStore, type RowOf, type Store, table, type Transaction, type View } from 'memoir';

/** A commit of the first-parent history of HEAD. */
const CommitRow = t.readonly(
  t.strict({
    id: t.string,
    /** The position in the history, from 1. */
    place: t.Int,
    parents: t.readonlyArray(t.string),
    author: t.string,
    /** Seconds since 1970. */
    authoredAt: t.Int,
    committedAt: t.Int,
    subject: t.string,
  }),
);

const AuthorRow = t.readonly(t.strict({ id: t.string, name: t.string, email: t.string, commits: t.Int }));

/** A file of the newest commit. */
const FileRow = t.readonly(
  t.strict({
    path: t.string,
    mode: t.keyof({ '100644': null, '100755': null, '120000': null, '160000': null }),
    blob: t.string,
    extension: t.string,
    /** Lines added and deleted by the last change; null if they were not counted, as in binary files. */
    added: t.union([t.Int, t.null]),
    deleted: t.union([t.Int, t.null]),
    /** The last commit that changed the file, and its author. */
    commit: t.string,
    author: t.string,
  }),
);

export const tables = {
  commits: table(CommitRow, { primaryKey: 'id', indexes: { byPlace: { on: ['place'], unique: true } } }),
  authors: table(AuthorRow, { primaryKey: 'id' }),
  files: table(FileRow, { primaryKey: 'path' }),
};

export type CommitRow = RowOf<typeof tables.commits>;
export type FileRow = RowOf<typeof tables.files>;
export type History = Store<typeof tables>;
export type Db = View<typeof tables>;
export type Tx = Transaction<typeof tables>;

/** Creates an empty store. It will have one batch per commit, and keep all of them. */
export function createHistory(): History {
  // No limits, because subjects in git can have any length.
  return createStore({
    tables,
    keep: 'all',
    rowBytesMax: Infinity,
    batchBytesMax: Infinity,
  });
}
