import { readHead } from '../../../codecs/bytes/avro-container.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { readBlock } from '../../blocks/block-chain.js';
import type { BlockReader } from '../../blocks/block-reader.js';
import type { Block } from '../../blocks/block.js';
import { partNames } from '../../blocks/large-values.js';
import type { WrittenSchema } from '../../../log/byte-log.js';
import { HISTORY_NOTE } from '../../../log/format/schema-notes.js';
import { oldestRetained } from '../../../log/position.js';
import type { TransactionStore } from './transaction-store.js';

/** A summary of a log, computed from only a few of its blocks. */
export interface BlocksSummary {
  readonly lineage: string;
  readonly floor: number;
  readonly head: number;
  readonly blocks: number;
  /** The offsets of the snapshots, oldest first. */
  readonly snapshots: readonly number[];
  /** Oldest first, for `storedDefinitions`. */
  readonly schemas: readonly { readonly codec: string; readonly schema: string; readonly history?: string }[];
}

interface FoundSchema {
  readonly offset: number;
  readonly notes: WrittenSchema['notes'];
}

/** The header of a snapshot is looked for within this many bytes. */
const HEADER_BYTES = 2 ** 20;

export async function summarizeBlocks(store: TransactionStore, log: BlockReader): Promise<BlocksSummary> {
  const { lineage, floor, head } = log;
  const newest = log.newest!;
  const oldest = await readBlock(store, Math.max((await store.range()).first, newest.start));
  // Without the first batches, a snapshot can have tables that no block mentions.
  const found = floor > 1 ? await schemaOfSnapshot(store, log) : [];
  for (const block of [oldest, ...(await schemaChanges(store, oldest, newest))]) {
    const schema = await log.newestSchema(block);
    if (schema !== undefined) found.push({ offset: block.head - block.bodies.length, notes: schema.notes });
  }
  const schemas = found
    .toSorted((a, b) => a.offset - b.offset)
    .map(({ notes }) => ({
      codec: notes['memoir.codec']!,
      schema: notes['memoir.schema']!,
      ...(notes[HISTORY_NOTE] !== undefined && { history: notes[HISTORY_NOTE] }),
    }));
  const snapshots = (await log.shelf.list()).toReversed();
  return { lineage, floor: oldestRetained(log), head, blocks: newest.index + 1 - oldest.index, snapshots, schemas };
}

/**
 * Finds the blocks at which the schema changes, by bisection. It misses a change that is reverted between two sampled
 * blocks, but the later block's schema history describes that change too.
 */
async function schemaChanges(store: TransactionStore, low: Block, high: Block): Promise<readonly Block[]> {
  if (low.schema === high.schema) return [];
  if (low.index + 1 === high.index) return [high];
  const middle = await readBlock(store, Math.floor((low.index + high.index) / 2));
  return [...(await schemaChanges(store, low, middle)), ...(await schemaChanges(store, middle, high))];
}

/** The schema of the newest snapshot with an intact header, if there is one. */
async function schemaOfSnapshot(store: TransactionStore, { values, shelf }: BlockReader): Promise<FoundSchema[]> {
  for (const name of (await values.list(shelf.folder)).toReversed()) {
    const [part = ''] = partNames((await values.describe(name))!);
    const [start = new Uint8Array()] = await store.slices('values', [{ key: part, at: 0, length: HEADER_BYTES }]);
    try {
      const { notes, isChanged } = readHead(new ByteReader(start));
      if (!isChanged) return [{ offset: Number(notes.get('memoir.offset')), notes: Object.fromEntries(notes) }];
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
    }
  }
  return [];
}
