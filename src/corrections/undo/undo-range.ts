import type { BatchToUndo } from '../../log/history/archive.js';
import { sizeOf } from '../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import { offsetOf } from '../../log/position.js';
import { ResultLimit } from '../../log/history/result-limit.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import { isFiring } from '../../commands/timers/fire-timer.js';
import { readBatch, type UndoParts } from './undo-transaction.js';
import type { UndoRange } from './undo-types.js';

export interface CheckedRange {
  readonly from: number;
  readonly to: number;
  readonly actor: string;
}

export function isRange(target: unknown): target is UndoRange {
  return typeof target === 'object' && target !== null && ('from' in target || 'actor' in target);
}

/** @throws `OptionInvalid`, `OffsetInvalid`, `LineageChanged` */
export function checkRange({ retained }: UndoParts, range: UndoRange): CheckedRange {
  checkOptions('the range of undo', range, ['from', 'to', 'actor']);
  const { from, to = retained.head } = range;
  const actor = actorName(range.actor);
  if (actor === undefined)
    throw new MemoirError(
      'OptionInvalid',
      `the range of undo needs an actor, as in \`meta\`, got ${show(range.actor)}`,
    );
  return { from: Math.max(1, offsetOf(retained, from)), to: offsetOf(retained, to), actor };
}

/** The batches of the actor, newest first. @throws `OffsetCompacted`, `OffsetInFuture`; `OptionInvalid` for none */
export function* readRange(
  parts: UndoParts,
  { from, to, actor }: CheckedRange,
  pacer: Pacer,
): Steps<readonly BatchToUndo[]> {
  const { retained } = parts;
  retained.checkState(to, pacer);
  const reader = retained.reader(pacer);
  const { archive } = retained;
  const readOlder = archive?.undoReader?.(pacer) ?? ((offset: number) => archive!.batchToUndo(offset, pacer));
  const batches: BatchToUndo[] = [];
  // Set no memory limit for a synchronous read: it runs in a transaction, whose outcome must not depend on the heap.
  const limit = pacer.isSync ? undefined : new ResultLimit('range of batches');
  for (let offset = from; offset <= to; offset++) {
    if (!isDoneBy(yield* reader.at(offset), actor)) continue;
    const isInMemory = offset >= retained.memory.floor;
    batches.push(isInMemory ? readBatch(parts, offset) : yield* readOlder(offset));
    limit?.add(sizeOf(batches.at(-1)!.batch));
  }
  if (batches.length > 0) return batches.reverse();
  throw new MemoirError('OptionInvalid', `no batch from ${from} to ${to} has the actor ${show(actor)}`);
}

/** Numbers are compared as text, which is all that the command line can pass. */
function actorName(actor: unknown): string | undefined {
  return typeof actor === 'string' || typeof actor === 'number' ? String(actor) : undefined;
}

/** True if the batch is an action of `actor`. Excludes timer firings, whatever their `meta`, and erasures. */
function isDoneBy(batch: AnyBatch, actor: string): boolean {
  if (actorName(batch.meta.actor) !== actor || erasesOf(batch) !== undefined) return false;
  return !batch.changes.some((change) => isFiring(batch, change));
}
