import { betterSqlite3 } from './adapters/better-sqlite3.js';
import { immutable } from './adapters/immutable.js';
import { lokijs } from './adapters/lokijs.js';
import { memoir } from './adapters/memoir.js';
import { nativeMap } from './adapters/native-map.js';
import { sortedBTree } from './adapters/sorted-btree.js';
import { tanstackDb } from './adapters/tanstack-db.js';
import type { PeerKind } from './peer.js';

/** The peers that run in Node, except for memoir. */
const KINDS: readonly PeerKind[] = [nativeMap, sortedBTree, immutable, betterSqlite3, tanstackDb, lokijs];

export function kindNames(): readonly string[] {
  return KINDS.map(({ name }) => name);
}

/** Returns a peer by name. Names that start with `memoir` are builds, and need the path of their entry. */
export function kindOf(name: string, entry = ''): PeerKind {
  if (name === 'memoir' || name.startsWith('memoir@')) return memoir(name, entry, 'production');
  if (name === 'memoir-default') return memoir(name, entry, 'development');
  const kind = KINDS.find((one) => one.name === name);
  if (kind === undefined) throw new Error(`unknown peer ${name}`);
  return kind;
}
