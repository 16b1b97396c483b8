import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { WrittenBatch } from '../../projections/changed-folds.js';
import { approximateBytes } from '../../features/encoding/stored-batches.js';
import { runSteps } from '../../platform/async/steps.js';
import { platform } from '../../platform/platform.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import { EntryCursor } from '../archive/entry-cursor.js';
import type { LogArchive } from '../archive/log-archive.js';
import type { FullParts } from '../full-parts.js';
import type { StoredSchemas } from './stored-schemas.js';

const BATCHES_MAX = 256;
const BYTES_MAX = 2 ** 19;

/** The newest batches of a store that has just been recovered, from the head backwards, as far as they can be read. */
export async function* recentBatches(
  { log }: FullParts,
  archive: LogArchive,
  schemas: StoredSchemas,
): AsyncGenerator<WrittenBatch> {
  const entries = new EntryCursor(archive, archive.isSync ? SYNC : new TimeSlice(platform));
  const first = Math.max(Math.min(log.floor, archive.log.floor), log.head + 1 - BATCHES_MAX);
  let bytes = 0;
  try {
    for (let offset = log.head; offset >= first; offset--) {
      if (offset >= log.floor) {
        const batch = log.at(offset);
        bytes += approximateBytes(batch);
        if (bytes > BYTES_MAX) return;
        yield { batch, mapping: schemas.mappingAt(offset) };
      } else {
        const entry = await runSteps(entries.at(offset));
        bytes += entry.body.length;
        if (bytes > BYTES_MAX) return;
        const { decoders } = archive;
        const { written } = decoders.schemaOf(entry.schema);
        yield { batch: decoders.decode(entry), mapping: SchemaMapping.of(written, decoders.current) };
      }
    }
  } catch {
    // Opening does not need these batches. A later read of them reports the error.
  }
}
