import { offsetOf, type Position } from '../../log/position.js';
import type { StoreParts } from '../../store/store-parts.js';
import type { StoreWriter } from '../../store/store-writer.js';
import { SlicedRead } from '../past-states/sliced-read.js';
import {
  ChosenBatch,
  undoTransaction,
  type AnyUndoOptions,
  type ReadBatch,
  type UndoParts,
} from './undo-transaction.js';

/** Implements `undo`. */
export function undo(
  parts: StoreParts & UndoParts,
  writer: StoreWriter,
  point: number | Position | ChosenBatch,
  options: AnyUndoOptions,
): unknown {
  const run = (read?: ReadBatch): unknown => {
    const made = undoTransaction(parts, point, options, read);
    return writer.transact(made.body, made.options);
  };
  const { retained } = parts;
  // The stacks choose among the batches that can be read synchronously.
  const offset = point instanceof ChosenBatch ? Infinity : offsetOf(retained, point);
  if (offset >= retained.floor || offset < retained.retainedFrom) return run();
  // Only logs that processes share cannot be read synchronously, and their transactions return promises anyway.
  const readAt = retained.head;
  return new SlicedRead(parts, undefined)
    .run((pacer) => retained.archive!.batchToUndo(offset, pacer))
    .then((read) => run({ ...read, readAt }));
}
