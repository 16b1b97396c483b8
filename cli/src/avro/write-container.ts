import { avro } from 'memoir/avro';
import { copyPlain, show } from 'memoir/internal';
import { beginBlock, ByteWriter, containerHead, SYNC_BYTES, tableNamespace, ValueError } from 'memoir/internal/avro';

import type { Row, TableSchema } from '../data/schema.js';
import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { COMPRESSIONS } from './compression.js';

/** The uncompressed size at which a block ends. */
const BLOCK_BYTES = 2 ** 16;

/**
 * Writes rows as an Avro container file. A file that ends with a sync marker looks complete, so each marker is held
 * back until the next block or the end. The output of a failed export is therefore visibly truncated.
 */
export async function writeContainer(
  terminal: Pick<Terminal, 'write'>,
  table: TableSchema,
  rows: Iterable<Row>,
  codec: string,
): Promise<void> {
  const { schema, write } = avro.coder(table.row, tableNamespace(table.name));
  const { compress } = COMPRESSIONS.get(codec)!();
  const { bytes, sync } = containerHead(JSON.stringify(schema), {}, codec);
  await terminal.write(bytes.subarray(0, -SYNC_BYTES));
  const data = new ByteWriter(BLOCK_BYTES);
  let count = 0;
  const flush = async (): Promise<void> => {
    const block = compress(data.since(0));
    const head = new ByteWriter();
    beginBlock(head, count, block.length);
    await terminal.write(Buffer.concat([sync, head.since(0), block]));
    data.at = 0;
    count = 0;
  };
  for (const row of rows) {
    try {
      // A row that was read with the program's codecs can have keys for undefined fields. The copy lacks them.
      write(copyPlain(row, 'RowInvalid'), data);
    } catch (error) {
      throw error instanceof ValueError ? refusal(table, row, error) : error;
    }
    count++;
    if (data.at >= BLOCK_BYTES) await flush();
  }
  if (count > 0) await flush();
  await terminal.write(sync);
}

function refusal(table: TableSchema, row: Row, error: ValueError): Failure {
  const key = table.primaryKey.map((field) => show(row[field])).join(', ');
  const { path } = error;
  const reason = path.length === 0 ? `a value ${error.message}` : `${path.join('.')} exceeds the 64 bits of a long`;
  return new Failure(EXIT.refused, `cannot write row ${key} of ${table.name} as Avro: ${reason}. Use --format ndjson`);
}
