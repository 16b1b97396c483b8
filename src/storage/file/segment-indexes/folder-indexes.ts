import { openIfExists, removeIfExists } from '../files/atomic-write.js';
import { indexesIn, indexName, segmentName, segmentsIn } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';
import { readSegmentHeader } from '../segments/segment-header.js';
import type { Segment } from '../segments/segment.js';
import { matchingHead, type StoredHead } from './index-head.js';
import { OpenFiles } from './open-files.js';

/**
 * The index files of a folder that describe the present content of their segments.
 *
 * Each segment has its own index, because one B-tree for the whole log would be a second structure that must survive
 * crashes, deletions and erasures. Opening a folder skips the blocks that an index covers, so damage in an old segment
 * is found only by `verify`, or by the read that reaches it.
 */
export class FolderIndexes {
  /** By the name of the file. */
  readonly #heads: ReadonlyMap<string, StoredHead>;

  private constructor(heads: ReadonlyMap<string, StoredHead>) {
    this.#heads = heads;
  }

  /** @param names the files of the folder */
  static async read(disk: Disk, dir: string, names: readonly string[]): Promise<FolderIndexes> {
    const heads = new Map<string, StoredHead>();
    const found = indexesIn(names);
    if (found.length === 0 || disk.blocking === undefined) return new FolderIndexes(heads);
    const erasure = await newestErasure(disk, dir, names);
    const files = new OpenFiles(disk.blocking, dir);
    for (const [base, name] of found) {
      const head = matchingHead(files, name, segmentName(base), erasure);
      if (head !== undefined) heads.set(name, head);
      files.forgetAll();
    }
    return new FolderIndexes(heads);
  }

  /** The head of the index of a segment. The entries that it covers were verified when it was built. */
  headOf({ base }: Pick<Segment, 'base'>): StoredHead | undefined {
    return this.#heads.get(indexName(base, false));
  }

  has(name: string): boolean {
    return this.#heads.has(name);
  }

  /** Removes the index files that do not match the segments: they may have keys that were erased. */
  async removeOthers(disk: Disk, dir: string, names: readonly string[], segments: readonly Segment[]): Promise<void> {
    const sizes = new Map(segments.map(({ base, size }) => [base, size]));
    // Also remove indexes that cover more than their segment, which recovery may have truncated.
    const others = indexesIn(names).filter(
      ([base, name]) => (this.#heads.get(name)?.extent.size ?? Infinity) > (sizes.get(base) ?? 0),
    );
    await removeFiles(disk, dir, others);
  }
}

/** Removes the index files of all segments but these, durably. Returns their names. */
export async function removeIndexes(disk: Disk, dir: string, kept: readonly Segment[]): Promise<readonly string[]> {
  const bases = new Set(kept.map(({ base }) => base));
  const others = indexesIn(await disk.list(dir)).filter(([base]) => !bases.has(base));
  await removeFiles(disk, dir, others);
  return others.map(([, name]) => name);
}

async function removeFiles(disk: Disk, dir: string, files: ReturnType<typeof indexesIn>): Promise<void> {
  for (const [, name] of files) await removeIfExists(disk, `${dir}/${name}`);
  if (files.length > 0) await disk.syncDir(dir);
}

/**
 * The last erasure, according to the newest segment. If that segment cannot be read, no index is trusted; the segment's
 * reader reports the fault.
 */
export async function newestErasure(disk: Disk, dir: string, names: readonly string[]): Promise<number> {
  const newest = segmentsIn(names).at(-1);
  const file = newest && (await openIfExists(disk, `${dir}/${newest[1]}`));
  if (file === undefined) return Infinity;
  try {
    return (await readSegmentHeader(file, await file.size())).erasure;
  } catch {
    return Infinity;
  } finally {
    await file.close();
  }
}
