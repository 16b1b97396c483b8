import type { AnyBatch } from '../log/batch.js';
import { sizeOf } from '../codecs/values/plain-data.js';
import { batchForCaller } from '../log/batches/defensive-copies.js';
import { ResultLimit } from '../log/history/result-limit.js';
import type { PastStateParts } from './past-states-feature.js';
import { SlicedRead } from './sliced-read.js';

/** Reads the batches between two offsets, both inclusive, also those that a shared log has only in its database. */
export function readBatches(parts: PastStateParts, from: number, to: number): Promise<readonly AnyBatch[]> {
  return new SlicedRead(parts, undefined).run(function* (pacer) {
    while (parts.erasures.isRunning) yield parts.erasures.whenIdle();
    const reader = parts.retained.reader(pacer);
    const batches: AnyBatch[] = [];
    const limit = new ResultLimit('range of batches');
    for (let offset = from; offset <= to; offset++) {
      batches.push(batchForCaller(yield* reader.at(offset), parts.settings));
      limit.add(sizeOf(batches.at(-1)));
    }
    return batches;
  });
}
