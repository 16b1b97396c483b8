// Up to memoir 0.13, the activation of a release changed the state of a node without a batch. So the log of such a node
// cannot replace its snapshots, and each of its states needs the release that has made it.

import type { ReadableLog } from '../../../log/byte-log.js';
import { schemaInNotes } from '../../../log/format/schema-notes.js';

/** True if such a node has recorded the newest release. */
export async function isLogOfNode(log: ReadableLog): Promise<boolean> {
  const newest = await log.newestSchema?.();
  const releases = newest && schemaInNotes(newest.notes).record?.history.releases;
  return releases?.at(-1)?.number !== undefined;
}

/** True for the newest snapshot of such a node, which a backup must not leave out. */
export async function isNeededByNode(offset: number, snapshots: readonly number[], isOfNode: () => Promise<boolean>) {
  return offset === Math.max(...snapshots) && (await isOfNode());
}
