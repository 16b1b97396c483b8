import type { Row } from '../peers/rows.js';
import { rowOf } from '../tasks/rows.js';
import type { Peer } from './peer.js';

/** Throws unless a store has exactly the first `count` rows. */
export function checkRows(peer: Peer, count: number): void {
  let found = 0;
  let difference = 0;
  peer.scan((row) => {
    difference += hashOf(row) - hashOf(rowOf(found++));
  });
  if (found !== count) throw new Error(`the store has ${found} rows instead of ${count}`);
  if (difference !== 0) throw new Error('the store has other rows than were committed');
}

/** The FNV-1a hash of the row as JSON. */
function hashOf({ id, namespace, name, status, priority, createdAt, tags }: Row): number {
  const text = JSON.stringify({ id, namespace, name, status, priority, createdAt, tags });
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}
