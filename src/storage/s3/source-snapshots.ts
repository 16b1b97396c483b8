import { readHead } from '../../codecs/bytes/avro-container.js';
import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ValueError } from '../../codecs/bytes/value-error.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { readIntactSnapshot, usableSnapshots } from '../file/backup/verify-contents.js';
import type { Disk } from '../file/host/disk.js';
import { isDamage } from '../file/node/node-snapshots.js';
import { isLogOfNode, isNeededByNode } from '../file/upgrade/old-node-logs.js';
import { checksumOf } from './blobs.js';

export interface SourceSnapshot {
  readonly offset: number;
  readonly bytes: number;
  /** As in `StoredSnapshot`. */
  readonly release: string;
}

interface SeenFile {
  /** The file's inode, time and size. They detect that a release has replaced the snapshot under the same name. */
  readonly identity: string | undefined;
  /** Undefined if the snapshot is damaged. */
  snapshot: SourceSnapshot | undefined;
}

/** The snapshots of the source. It remembers what it has seen, so that rounds do not read the same files again. */
export class SourceSnapshots {
  readonly #disk: Disk;
  readonly #onWarning: (message: string) => void;
  #seen = new Map<number, SeenFile>();

  constructor(disk: Disk, onWarning: (message: string) => void) {
    this.#disk = disk;
    this.#onWarning = onWarning;
  }

  /** The snapshots from an offset on, oldest first, without those that are known to be damaged. */
  async list(log: ReadableLog, from: number): Promise<readonly SourceSnapshot[]> {
    const seen = new Map<number, SeenFile>();
    for (const offset of await usableSnapshots(log)) {
      if (offset < from) continue;
      const file = await this.#disk.identity?.(log.shelf.pathOf!(offset)).catch(() => undefined);
      const identity = file && `${file.inode} ${file.changedAt} ${file.bytes}`;
      const known = this.#seen.get(offset);
      if (identity !== undefined && known?.identity === identity) seen.set(offset, known);
      else seen.set(offset, { identity, snapshot: await this.#unlessDamaged(log, offset, describe(log, offset)) });
    }
    this.#seen = seen;
    return [...seen.values()].flatMap(({ snapshot }) => snapshot ?? []);
  }

  /** Verifies a listed snapshot. Undefined if it is damaged. */
  async read(log: ReadableLog, offset: number): Promise<Uint8Array | undefined> {
    const content = await this.#unlessDamaged(log, offset, readIntactSnapshot(log, offset));
    if (content === undefined) this.#seen.get(offset)!.snapshot = undefined;
    return content;
  }

  async #unlessDamaged<A>(log: ReadableLog, offset: number, reading: Promise<A>): Promise<A | undefined> {
    try {
      return await reading;
    } catch (error) {
      if (!isDamage(error) && !(error instanceof ValueError)) throw error;
      if (await isNeededByNode(offset, await log.shelf.list(), () => isLogOfNode(log))) throw error;
      this.#onWarning(
        `the snapshot at offset ${offset} is damaged, and was left out: run "memoir verify" on the folder`,
      );
      return undefined;
    }
  }
}

async function describe(log: ReadableLog, offset: number): Promise<SourceSnapshot> {
  const content = await log.shelf.open(offset);
  return { offset, bytes: content.length, release: releaseOf(content) };
}

export function releaseOf(snapshot: Uint8Array): string {
  const { notes } = readHead(new ByteReader(snapshot));
  return checksumOf(`${notes.get('memoir.schema')} ${notes.get('memoir.history')}`);
}
