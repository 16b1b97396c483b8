import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { ReadableLog } from '../../log/byte-log.js';
import type { StoredBatches } from '../../log/streams/stored-batches.js';
import { decodeBatches } from '../recovery/read-log.js';
import { logReadOptions } from '../recovery/recover-store.js';
import type { StoreParts } from '../store-parts.js';

/** The batches of the log that a store writes. @param whenStable see `StoredBatches` */
export function storedBatches(
  { settings, engine }: StoreParts,
  durableLog: ReadableLog,
  whenStable: () => Promise<void>,
): StoredBatches {
  const ignored = { changeUnknown: () => undefined, advanceStream: () => undefined };
  return {
    get floor(): number {
      return durableLog.floor;
    },
    read(from, to) {
      const today = currentSchema({ ...settings, definitions: engine.definitions });
      return decodeBatches(logReadOptions(settings, durableLog, today, ignored), durableLog.read(from, to));
    },
    whenStable,
  };
}
