import { roleOf, type RoleSource, type TableRole } from '../../codecs/schema/table-roles.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { invertChange } from '../../engine/tables/diff.js';
import { type AnyBatch, type Meta, tupleOf } from '../../log/batch.js';
import { batchForCaller } from '../../log/batches/defensive-copies.js';
import type { BatchToUndo } from '../../log/history/archive.js';
import { lineageChangedError, offsetOf, type Position } from '../../log/position.js';
import { rowId } from '../../log/streams/net-changes.js';
import { runStepsNow, type Steps } from '../../platform/async/steps.js';
import { checkOptions, MemoirError } from '../../platform/errors.js';
import { SYNC, type Pacer } from '../../platform/scheduling/pacer.js';
import { checkStep } from '../../txn/body-result.js';
import { lastErasure } from '../../txn/metadata/erases.js';
import type { AnyTransactOptions } from '../../txn/transaction-runner.js';
import { withOldData } from '../../history/old-data.js';
import type { AnyResolve } from '../merge/conflicts.js';
import type { TheirChange } from '../merge/merge-changes.js';
import { mergeFields } from '../merge/merge-fields.js';
import { checkTypes, commitMerge, previewMerge, type Merge } from '../merge/run-merge.js';
import { SlicedRead } from '../../history/sliced-read.js';
import { refuseChangedRows } from './changed-rows.js';
import { checkRange, isRange, readRange } from './undo-range.js';
import { ChosenBatch, readBatch, undoableBatch, type Compensate, type UndoParts } from './undo-transaction.js';
import type { UndoableResult, UndoRange, UndoTarget } from './undo-types.js';

interface AnyUndoOptions extends Pick<AnyTransactOptions, 'meta' | 'id' | 'expect'> {
  readonly compensate?: Compensate;
  readonly merge?: boolean;
  readonly resolve?: AnyResolve;
  readonly dryRun?: boolean;
}

/** What is undone. Each run of the transaction calls both functions, in this order. */
interface Target {
  /** The `meta` by which the new batch names what it undoes. */
  readonly meta: () => Meta;
  /** The batches to undo, newest first. */
  readonly batches: () => readonly BatchToUndo[];
}

/** Implements `undo`. */
export function undo(parts: UndoParts, writer: StoreWriter, subject: UndoTarget | ChosenBatch, given: object): unknown {
  const options = checkUndoOptions(given, isRange(subject));
  if (isResult(subject)) refuseLaterOffset(subject);
  if ((subject as Partial<UndoableResult> | null)?.appended === false) return undoNothing(parts, options);
  const point = isResult(subject) ? subject.offset : subject;
  const run = (target: Target): unknown => {
    const merge = undoAsMerge(parts, isResult(subject) ? checkedAgainst(subject, target) : target, options);
    if (options.dryRun !== true) return commitMerge(parts, writer, merge);
    const preview = (): unknown => previewMerge(parts, writer, merge);
    return writer.isAsync === true ? withOldData(parts, preview) : preview();
  };
  const target = isRange(point) ? rangeTarget(parts, point, writer.isAsync === true) : batchTarget(parts, point);
  return target instanceof Promise ? target.then(run) : run(target);
}

function isResult(target: unknown): target is UndoableResult {
  if (typeof target !== 'object' || target === null) return false;
  return ('changes' in target || 'value' in target) && (target as Partial<Position>).lineage === undefined;
}

function refuseLaterOffset(result: UndoableResult): void {
  if (result.hasLaterOffset !== true) return;
  const message =
    'this is the result of a repeated command whose outcome was stored without an offset, so its offset is not that ' +
    'of the batch to undo: find that batch in the history of a row that the command has changed, and pass its offset';
  throw new MemoirError('OptionInvalid', message);
}

/** A result has no lineage. Its time and id tell it from the batch that a fork or another log has at that offset. */
function checkedAgainst(result: UndoableResult & Partial<Pick<AnyBatch, 'at' | 'id'>>, target: Target): Target {
  const { offset, at, id } = result;
  const batches = (): readonly BatchToUndo[] => {
    const found = target.batches();
    const { batch } = found[0]!;
    if (at === undefined && 'changes' in result && result.changes.length === 0)
      throw new MemoirError('OptionInvalid', 'undo needs the whole result, to know whether it has appended a batch');
    if ((at ?? batch.at) === batch.at && (id ?? batch.id) === batch.id) return found;
    const message = `the result is not that of batch ${offset} of this log: it comes from a fork or another log`;
    throw new MemoirError('LineageChanged', message, { offset });
  };
  return { ...target, batches };
}

/** The undo of a transaction that has changed nothing. Its `offset` is that of an earlier batch, which must stay. */
function undoNothing({ transactions, streams, log }: UndoParts, { dryRun }: AnyUndoOptions): unknown {
  streams.checkOpen();
  transactions.checkNotNested();
  if (dryRun === true) return { changes: [], events: [], conflicts: [], resolved: [], violations: [] };
  return { appended: false, offset: log.head, changes: [], events: [], result: undefined };
}

function checkUndoOptions(options: AnyUndoOptions, hasRange: boolean): AnyUndoOptions {
  checkOptions('undo', options, ['meta', 'id', 'expect', 'compensate', 'merge', 'resolve', 'dryRun']);
  const { compensate, resolve, merge, dryRun } = options;
  checkTypes('function', { compensate, resolve });
  checkTypes('boolean', { merge, dryRun });
  if (merge === true || (!hasRange && resolve === undefined)) return options;
  throw new MemoirError('OptionInvalid', `undo with ${hasRange ? 'a range' : '`resolve`'} needs \`merge: true\``);
}

function batchTarget(parts: UndoParts, point: number | Position | ChosenBatch): Target | Promise<Target> {
  const { retained } = parts;
  if (point instanceof ChosenBatch) {
    // The stacks choose among the batches that can be read synchronously.
    let chosen = 0;
    return { meta: () => ({ undoes: (chosen = point.choose()) }), batches: () => [readBatch(parts, chosen)] };
  }
  const undoes = offsetOf(retained, point);
  if (undoes >= retained.floor || undoes < retained.retainedFrom)
    return { meta: () => ({ undoes }), batches: () => [readBatch(parts, undoes)] };
  // Only logs that processes share cannot be read synchronously, and their transactions return promises anyway.
  return readAhead(parts, { undoes }, function* (pacer) {
    return [yield* retained.archive!.batchToUndo(undoes, pacer)];
  });
}

function rangeTarget(parts: UndoParts, given: UndoRange, isAsync: boolean): Target | Promise<Target> {
  const range = checkRange(parts, given);
  const meta = { undoesRange: { from: range.from, to: range.to } };
  if (isAsync) return readAhead(parts, meta, (pacer) => readRange(parts, range, pacer));
  return { meta: () => meta, batches: () => runStepsNow(readRange(parts, range, SYNC)) };
}

/** Reads the batches before the transaction, which then refuses them if they are outdated. */
async function readAhead(
  parts: UndoParts,
  meta: Meta,
  read: (pacer: Pacer) => Steps<readonly BatchToUndo[]>,
): Promise<Target> {
  const { retained } = parts;
  const { head, lineage } = retained;
  const stamp = retained.stamp();
  const found = await new SlicedRead(parts, undefined).run(read);
  const batches = (): readonly BatchToUndo[] => {
    if (stamp.hasDiverged) throw lineageChangedError(retained, lineage);
    if (lastErasure({ metadata: parts.pending }) > head) throw erasedError(found[0]!.batch.offset);
    return found;
  };
  return { meta: () => meta, batches };
}

/** An undo merges the inverted changes. Without `merge`, it first makes sure that their rows are unchanged. */
function undoAsMerge(parts: UndoParts, target: Target, options: AnyUndoOptions): Merge {
  const { compensate, merge, resolve, meta = {}, id, expect } = options;
  let batches: readonly AnyBatch[] = [];
  return {
    refusal: 'the undo is refused',
    resolve,
    presumesExpiry: merge !== true,
    access: 'indirect',
    changes(tx) {
      const undone = target.batches().map((stored) => undoableBatch(parts, tx, stored, compensate));
      batches = undone.map(({ batch }) => batch);
      for (const { changes } of undone) for (const { table } of changes) tx.lazyWrites?.beforeUse(table);
      if (merge !== true) for (const { batch, changes } of undone) refuseChangedRows(parts, tx, changes, batch.offset);
      const inverted = undone.flatMap(({ changes }) => changes.map(invertChange).reverse());
      return undone.length === 1 ? inverted : joinChanges(parts, inverted);
    },
    finish(tx) {
      const run = (batch: AnyBatch): unknown => compensate?.(tx, batchForCaller(batch, parts.settings));
      return batches.map((batch) => checkStep(tx, 'compensate', run(batch))).at(-1);
    },
    options: {
      id,
      expect,
      evenEmpty: true,
      // A getter, so that each attempt of the transaction evaluates it before its body.
      get meta(): unknown {
        const own = target.meta();
        // Pass an invalid `meta` on unchanged, so that `transact` refuses it.
        return isPlainObject(meta) ? { ...meta, ...own } : meta;
      },
    },
  };
}

function erasedError(offset: number): MemoirError {
  const message = `values were erased from the log while batch ${offset} was read: undo it again`;
  return new MemoirError('Conflict', message, { offset });
}

/**
 * Combines the changes of each row, so that it has at most one conflict. Two changes stay separate if someone else
 * changed the same fields between them: undoing the net change would silently revert that work.
 */
function joinChanges(parts: RoleSource, changes: readonly TheirChange[]): readonly TheirChange[] {
  const byRow = new Map<string, TheirChange[]>();
  for (const change of changes) {
    const ofRow = byRow.getOrInsertComputed(rowId(change.table, tupleOf(change.key)), () => []);
    const last = ofRow.pop();
    ofRow.push(...(last === undefined ? [change] : join(last, change, roleOf(parts, change.table))));
  }
  return [...byRow.values()].flat();
}

function join(first: TheirChange, next: TheirChange, role: TableRole): readonly TheirChange[] {
  if (equalRows(first.after, next.before)) return [{ ...first, after: next.after }];
  if (role.merge === 'rows' || !first.after || !next.before || !next.after) return [first, next];
  const { merged, fields } = mergeFields(next.before, first.after, next.after);
  return fields.length === 0 ? [{ ...first, after: merged }] : [first, next];
}
