import { MemoirError } from '../../../platform/errors.js';
import { readIfExists, writeAtomically } from '../files/atomic-write.js';
import { BACKUP_RECORD, ERASURE_MARK, NODE_MARK, segmentsIn, snapshotsIn } from '../files/file-names.js';
import { listIfExists, type Disk } from '../host/disk.js';

/** Marks an empty folder as that of a node. @throws `LogNotEmpty` if it has other data */
export async function markForNode(disk: Disk, dir: string): Promise<void> {
  const names = await disk.list(dir);
  if (names.includes(NODE_MARK)) return;
  if (segmentsIn(names).length + snapshotsIn(names).length === 0 && !names.includes(BACKUP_RECORD))
    return await writeAtomically(disk, dir, NODE_MARK, []);
  const message =
    `${dir} has the data of a store or a backup, not of a node: give the node an empty folder. A cluster starts from ` +
    'a backup by a restore';
  throw new MemoirError('LogNotEmpty', message, { file: dir });
}

/** @throws `LogRefused` for the folder of a node */
export async function refuseNodeFolder(disk: Disk, dir: string): Promise<void> {
  if (!(await listIfExists(disk, dir)).includes(NODE_MARK)) return;
  const message =
    `${dir} is the folder of a node, and a change would make it differ from the rest of its cluster. Send a command ` +
    'to the cluster, open the folder with `readOnly: true`, or restore a backup of it elsewhere and change that';
  throw new MemoirError('LogRefused', message, { reason: 'NodeFolder', file: dir });
}

/** A number that grows with each deletion of history and each erasure of a cluster; 0 for other folders. */
export async function readDeletions(disk: Disk, dir: string): Promise<number> {
  return (await readMark(disk, dir, NODE_MARK)) + (await readMark(disk, dir, ERASURE_MARK));
}

export async function readMark(disk: Disk, dir: string, name: string): Promise<number> {
  return Number(new TextDecoder().decode(await readIfExists(disk, `${dir}/${name}`)));
}

export async function raiseMark(disk: Disk, dir: string, name: string, number: number): Promise<void> {
  if (number <= (await readMark(disk, dir, name))) return;
  await writeAtomically(disk, dir, name, [new TextEncoder().encode(String(number))]);
}
