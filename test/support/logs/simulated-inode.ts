// The content of a file on the simulated disk: what is visible, and what a crash leaves.

export const SECTOR = 512;

type Change = { readonly at: number; readonly bytes: Uint8Array } | { readonly size: number };

/**
 * The content of a file. `unsynced` are the changes that lead from `durable` to `visible`, unless a sync has failed.
 */
export interface Inode {
  readonly id: string;
  durable: Uint8Array;
  visible: Uint8Array;
  unsynced: Change[];
}

/** The number of files created on all disks. A file keeps its id after a crash, and when its content is replaced. */
let ids = 0;

export function newInode(bytes: Uint8Array, id = String(++ids)): Inode {
  return { id, durable: bytes, visible: bytes, unsynced: [] };
}

export function write(inode: Inode, change: Change): void {
  inode.visible = withChange(inode.visible, change);
  inode.unsynced.push(change);
}

/** The durable bytes of a file, and the first `count` unsynced ones. */
export function bytesAfterCrash(inode: Inode, count: number, lostSectors = 0): Uint8Array {
  let bytes = inode.durable;
  let left = count;
  for (const change of inode.unsynced) {
    if (left <= 0) break;
    const old = bytes;
    bytes = withChange(bytes, 'size' in change ? change : { at: change.at, bytes: change.bytes.slice(0, left) });
    if ('at' in change && change.at < old.length) revertSectors(bytes, old, change.at, lostSectors);
    left -= sizeOf(change);
  }
  return bytes;
}

/** Gives sectors from a position on their old bytes, which are zeros beyond the old end. @param lost a bit for each */
export function revertSectors(bytes: Uint8Array, old: Uint8Array, from: number, lost: number): void {
  for (let at = from - (from % SECTOR), bits = lost; bits > 0; at += SECTOR, bits >>= 1) {
    if ((bits & 1) === 0) continue;
    const sector = bytes.subarray(at, at + SECTOR).fill(0);
    sector.set(old.subarray(at, at + sector.length));
  }
}

/** A truncation counts as one byte, so that a crash can lose it separately. */
export function sizeOf(change: Change): number {
  return 'size' in change ? 1 : change.bytes.length;
}

function withChange(bytes: Uint8Array, change: Change): Uint8Array {
  if ('size' in change) {
    const cut = new Uint8Array(change.size);
    cut.set(bytes.subarray(0, change.size));
    return cut;
  }
  const longer = new Uint8Array(Math.max(bytes.length, change.at + change.bytes.length));
  longer.set(bytes);
  longer.set(change.bytes, change.at);
  return longer;
}
