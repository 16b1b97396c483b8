import { readHead } from '../../codecs/bytes/avro-container.js';
import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { ReadableLog } from '../byte-log.js';
import { schemaInNotes } from './schema-notes.js';

export async function newestSchema(log: ReadableLog): Promise<StoreSchema | undefined> {
  if (log.newestSchema !== undefined) {
    const newest = await log.newestSchema();
    return newest && schemaInNotes(newest.notes);
  }
  // A log without `newestSchema` records a release with its first batch or snapshot.
  const snapshot = await snapshotSchema(log);
  if (snapshot?.offset !== log.head && log.floor <= log.head)
    for await (const { schema } of log.read(log.head, log.head)) return schemaInNotes(schema.notes);
  return snapshot?.schema;
}

/** The schema of the newest snapshot with an intact header. Skips damaged snapshots, which recovery reports. */
export async function snapshotSchema({ shelf, head }: Pick<ReadableLog, 'shelf' | 'head'>) {
  for (const offset of await shelf.list()) {
    if (offset > head) continue;
    try {
      const { notes, isChanged } = readHead(new ByteReader(await shelf.open(offset)));
      if (!isChanged) return { offset, schema: schemaInNotes(Object.fromEntries(notes)) };
    } catch {
      continue;
    }
  }
  return undefined;
}
