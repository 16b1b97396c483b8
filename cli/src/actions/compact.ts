import { readSnapshot } from 'memoir';
import type { ByteLog } from 'memoir/log';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';

import { formatBytes, sizeOf } from '../output/byte-size.js';
import { loadDefinitions } from '../data/definitions.js';
import { EXIT, Failure } from '../failure.js';
import { inspectFolder } from '../data/folder.js';
import type { Terminal } from '../output/terminal.js';

interface Options {
  readonly keep: number;
  readonly definitions?: string;
  readonly json?: boolean;
}

/** A log keeps two snapshots, in case that one is damaged. */
const SNAPSHOTS_KEPT = 2;

export async function runCompact(
  terminal: Terminal,
  dir: string,
  { keep, definitions, json = false }: Options,
): Promise<void> {
  const before = sizeOf(await inspectFolder(dir));
  await (definitions === undefined ? compactFiles(dir, keep) : compactWith(definitions, dir, keep));
  const after = await inspectFolder(dir);
  const { floor, head } = after;
  const bytes = sizeOf(after);
  if (json) return await terminal.write(`${JSON.stringify({ floor, head, before, bytes })}\n`);
  const range = head < floor ? 'no batches' : `batches ${floor} to ${head}`;
  await terminal.write(`${dir} has ${range}, and ${formatBytes(bytes)} instead of ${formatBytes(before)}\n`);
}

/** Deletes the files that the newest snapshots make unnecessary. */
async function compactFiles(dir: string, keep: number): Promise<void> {
  const log = await fileLog({ dir }).open();
  try {
    const snapshots = await intactSnapshots(log);
    const oldest = snapshots.at(-1);
    if (oldest === undefined)
      throw new Failure(
        EXIT.usage,
        `${dir} has no intact snapshot, so every batch is needed: pass --definitions, and one is saved first`,
      );
    const consumers = ((await log.positions?.load()) ?? []).filter(({ lineage }) => lineage === log.lineage);
    const needed = consumers.filter(({ status }) => status !== 'invalid').map(({ offset }) => offset + 1);
    await log.compact(Math.min(oldest + 1, log.head - keep + 1, ...needed));
    // Later ones are checkpoints of the batches that are left.
    await log.shelf.prune(Math.min(oldest, log.floor - 1), SNAPSHOTS_KEPT);
  } finally {
    await log.close();
  }
}

/** The offsets of the newest snapshots that can be loaded, newest first. */
async function intactSnapshots({ shelf, head }: ByteLog): Promise<readonly number[]> {
  const intact: number[] = [];
  for (const offset of await shelf.list()) {
    if (offset > head || intact.length === SNAPSHOTS_KEPT) continue;
    const snapshot = await readSnapshot(await shelf.open(offset), { codec: avro }).catch(() => undefined);
    if (snapshot !== undefined) intact.push(offset);
  }
  return intact;
}

/** Saves a snapshot, after which the store itself deletes what it does not need. */
async function compactWith(module: string, dir: string, keep: number): Promise<void> {
  const { library, toWrite } = await loadDefinitions(module);
  const log = library.files.fileLog({ dir });
  const opened = await log.open();
  await opened.close();
  // `retain` keeps the checkpoints of what is left, but would lift the bound of a folder that has one.
  const limit = opened.history === 'all' ? { retain: { batches: keep } } : { keep: { batches: keep } };
  const store = await library.memoir.openStore({ ...toWrite, log, ...limit });
  try {
    await store.saveSnapshot();
  } finally {
    await store.close();
  }
}
