import { createRequire } from 'node:module';
import { join } from 'node:path';

import { checkNodeFor } from '../harness/node-version.js';
import type { Row } from '../peers/rows.js';
import { HERE } from './places.js';

/** Whether a commit waits until its data is synced to the disk. */
export type Fsync = 'always' | 'never';

/** An open store on disk, with indexes on `id`, `[namespace, name]`, `status` and `priority`. */
export interface Peer {
  /** Inserts a row and its index entries in one transaction. Resolves when they are as durable as requested. */
  commit(row: Row): Promise<void> | void;
  /** Does the work that the store has put off until its indexes are read. */
  finish?(): void;
  /** Returns all rows, sorted by id. */
  scan(each: (row: Row) => void): Promise<void> | void;
  /** Copies the open store into an existing folder, from which `open` can open it. */
  backup?(dir: string): Promise<void>;
  /** Saves the store's own snapshot beside its log, if it has one. */
  saveSnapshot?(): Promise<unknown>;
  close(): Promise<void> | void;
}

/** Opens a peer in an existing folder. */
export interface PeerKind {
  readonly name: string;
  readonly package?: string;
  open(dir: string, fsync: Fsync): Promise<Peer>;
}

const require = createRequire(join(HERE, 'package.json'));

/** Imports a package that is installed only in this folder, so the compiler does not find its types. */
export function requirePeer(name: string): unknown {
  checkNodeFor(name);
  return require(name);
}
