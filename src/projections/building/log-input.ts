// A range of the log as the input of a fold, and how that work pauses.

import type { AnyBatch } from '../../log/batch.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';

/** Passes batches to `fold` in order, in one call or in several. */
export type Input = (fold: (batches: Iterable<AnyBatch>) => void) => Steps<void>;

export interface CheckedLog extends Pick<RetainedLog, 'floor' | 'retainedFrom'> {
  /** The batches from `first` to `last`, with at least the selected data. @param first default: 1 */
  read(last: number, selection: BatchSelection, first?: number): Input;
}

/** The batches of a store that work with this pacer can read. */
export function checkedLogOf(retained: RetainedLog, pacer: Pacer): CheckedLog {
  return {
    floor: retained.floorFor(pacer),
    retainedFrom: retained.retainedFrom,
    read: (last, selection, first) => inputOfLog(retained.reader(pacer, undefined, selection), last, first),
  };
}

/** The batches from `first` to `last`. The reader decides when to pause. */
export function inputOfLog(reader: BatchReader, last: number, first = 1): Input {
  return function* (fold) {
    let next = first;
    function* withReady(ready: AnyBatch): Generator<AnyBatch> {
      for (let batch: AnyBatch | undefined = ready; batch !== undefined;) {
        yield batch;
        next = batch.offset + 1;
        batch = next <= last ? reader.find?.(next, last) : undefined;
      }
    }
    while (next <= last) fold(withReady(yield* reader.at(next)));
  };
}
