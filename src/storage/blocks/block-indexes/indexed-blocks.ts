import type { LogEntry, ReadableLog, WrittenSchema } from '../../../log/byte-log.js';
import type { Block } from '../block.js';

/** What the indexes need of a shared log. `BlockReader` describes the members. */
export interface IndexedBlocks extends ReadableLog {
  readonly newest: Block | undefined;
  readonly erasure: number;
  readonly firstIndex: number;
  findFloor(): Promise<void>;
  checkKept(block: Block): Promise<void>;
  readWithBytes(from: number): AsyncIterable<readonly [Block, Uint8Array]>;
  entries(block: Block): Promise<readonly LogEntry[]>;
  schemaOf(fingerprint: string): Promise<WrittenSchema>;
}
