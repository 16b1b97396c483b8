import type { Row } from '../peers/rows.js';

/** Whether a commit waits until its data is synced to the disk. */
export type Fsync = 'always' | 'never';

/** An open store on disk, with indexes on `id`, `[namespace, name]`, `status` and `priority`. */
export interface Peer {
  /** Inserts a row and its index entries in one transaction. Resolves when they are as durable as requested. */
  commit(row: Row): Promise<void> | void;
  /** Does the work that the store has put off until its indexes are read. */
  finish?(): void;
  /** Returns all rows, sorted by id. */
  scan(each: (row: Row) => void): void;
  close(): Promise<void> | void;
}
