import { betterSqlite3 } from './adapters/better-sqlite3.js';
import { classicLevel } from './adapters/classic-level.js';
import { lmdb } from './adapters/lmdb.js';
import { memoir, memoirDefault, memoirSync } from './adapters/memoir.js';
import type { PeerKind } from './peer.js';

/** The stores that run in Node. `bbolt` runs in the Go program. */
export const KINDS: readonly PeerKind[] = [memoir, memoirDefault, memoirSync, betterSqlite3, lmdb, classicLevel];

export const PEERS: readonly string[] = [...KINDS.map(({ name }) => name), 'bbolt'];
/** Those that run unless some are named. */
export const USUAL: readonly string[] = PEERS.filter((name) => name !== memoirSync.name);

export function kindOf(name: string): PeerKind {
  const kind = KINDS.find((one) => one.name === name);
  if (kind === undefined) throw new Error(`unknown peer ${name}`);
  return kind;
}
