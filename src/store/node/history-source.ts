// A page has consecutive entries of one schema: the schema as JSON, then each body. Its CRC-32C comes first, because
// the chunks of a large page can come from two leaders, whose folders may use different codecs.

import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import { crc32c } from '../../codecs/bytes/crc32c.js';
import type { ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import type { NodeFolder } from '../../log/stored/node-log.js';
import { MemoirError } from '../../platform/errors.js';

/** The size of each chunk but the last. gRPC limits a message to 4 MiB by default. */
export const CHUNK_BYTES = 2 ** 21;

/** A page ends after this many bytes, so that most pages fit into one chunk. */
const PAGE_BYTES = CHUNK_BYTES / 2;

/** A page with the first entries of a range, or the snapshot at an offset. */
export type HistoryPart = { readonly from: number; readonly to: number } | { readonly snapshot: number };

export interface HistoryListing {
  readonly floor: number;
  readonly snapshots: readonly number[];
}

/** The history in a folder, as another node reads it. */
export interface HistorySource {
  list(): Promise<HistoryListing>;
  /** The chunk that begins at a byte of a part. @throws (rejects) `OffsetCompacted`, `Damaged` */
  read(part: HistoryPart, at: number): Promise<Uint8Array>;
}

/** @param flush resolves when the log has all applied batches */
export function historySource(
  folder: Pick<NodeFolder, 'readSnapshot'>,
  log: ReadableLog,
  flush: () => Promise<void>,
): HistorySource {
  return {
    list: async () => ({ snapshots: await log.shelf.list(), floor: log.floor }),
    async read(part, at) {
      if ('snapshot' in part) return folder.readSnapshot(part.snapshot, at, CHUNK_BYTES);
      if (part.to > log.head) await flush();
      return (await encodePage(log, part.from, part.to)).subarray(at, at + CHUNK_BYTES);
    },
  };
}

async function encodePage(log: ReadableLog, from: number, to: number): Promise<Uint8Array> {
  const content = new ByteWriter();
  let fingerprint: string | undefined;
  let bytes = 0;
  for await (const { body, schema } of log.read(from, to)) {
    if (fingerprint === undefined) content.string(JSON.stringify(schema));
    else if (schema.fingerprint !== fingerprint || bytes + body.length > PAGE_BYTES) break;
    ({ fingerprint } = schema);
    content.counted(body);
    bytes += body.length;
  }
  const page = new ByteWriter();
  const checked = content.since(0);
  page.long(crc32c(checked));
  page.fixed(checked);
  return page.since(0);
}

/** @throws `Damaged` */
export function decodePage(page: Uint8Array): { readonly schema: WrittenSchema; readonly bodies: Uint8Array[] } {
  const reader = new ByteReader(page);
  if (reader.long() !== crc32c(page.subarray(reader.at)))
    throw new MemoirError('Damaged', 'a page of the history has a wrong checksum');
  const schema = JSON.parse(reader.string()) as WrittenSchema;
  const bodies: Uint8Array[] = [];
  while (!reader.done) bodies.push(reader.counted());
  return { schema, bodies };
}
