import type { Tables } from '../../codecs/definitions/table-types.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { dryRun } from '../../core/writes.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import type { DryRun } from '../../txn/transaction-types.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import { conflictError, type FoundConflicts } from './conflicts.js';
import type { MergeParts } from './expired-rows.js';
import { planMerge, type MergeRules, type TheirChange } from './merge-changes.js';
import { writeRows } from './write-rows.js';

/** A merge as a transaction. On a log that processes share, its functions may run again after other batches. */
export interface Merge extends MergeRules {
  /** How the message about open conflicts begins. */
  readonly refusal: string;
  /** `indirect` if `changes` tells `tx.lazyWrites` of the tables that it changes. */
  readonly access?: 'indirect';
  readonly changes: (tx: OpenTransaction) => readonly TheirChange[];
  /** Runs when the rows are written. Returns the result of the transaction. */
  readonly finish: AnyBody;
  readonly options: AnyTransactOptions;
}

export function commitMerge(parts: MergeParts, writer: Pick<StoreWriter, 'transact'>, merge: Merge): unknown {
  return writer.transact((facade) => {
    const tx = PublicTransaction.openOf(facade, merge.access);
    const { writes, conflicts } = planMerge(parts, tx, merge.changes(tx), merge);
    if (conflicts.length > 0) throw conflictError(merge.refusal, conflicts);
    writeRows(parts, tx, writes);
    return merge.finish(facade);
  }, merge.options);
}

/** True if the unchecked options of a merge or an undo ask for a preview. */
export function isDryRun(options: { readonly dryRun?: unknown } | undefined): boolean {
  return options?.dryRun === true;
}

/** Returns the `MergePreview`. */
export function previewMerge(parts: MergeParts, writer: StoreWriter, merge: Merge): unknown {
  let found: FoundConflicts = { conflicts: [], resolved: [] };
  const body: AnyBody = (facade) => {
    const tx = PublicTransaction.openOf(facade, merge.access);
    const changes = merge.changes(tx);
    const { savepoint } = tx.engine;
    try {
      const { writes, conflicts, resolved } = planMerge(parts, tx, changes, merge);
      found = { conflicts, resolved };
      writeRows(parts, tx, writes, tx.violations);
    } catch (error) {
      // Treat the error like a refused statement: roll back, and report it in the dry run's `violations`.
      tx.engine.rollback(savepoint);
      if (error instanceof MemoirError && error.code !== 'OptionInvalid') tx.violations.push(error);
      throw error;
    }
    return merge.finish(facade);
  };
  const { id, meta } = merge.options;
  const { changes, events, violations } = dryRun(parts, body, { id, meta }) as DryRun<Tables, unknown>;
  // Any node previews what the leader would do.
  const refusals = parts.logKind.node === undefined ? refusalOf(writer) : [];
  return { changes, events, ...found, violations: [...violations, ...refusals] };
}

/** Why the store accepts no transaction now, for example because another process writes alone. */
function refusalOf(writer: StoreWriter): readonly MemoirError[] {
  try {
    writer.checkWritable();
    return [];
  } catch (error) {
    return [error as MemoirError];
  }
}

/** Checks the types of the options that are given. @throws `OptionInvalid` */
export function checkTypes(type: 'boolean' | 'function', options: Readonly<Record<string, unknown>>): void {
  for (const [path, value] of Object.entries(options)) {
    if (value !== undefined && typeof value !== type)
      throw new MemoirError('OptionInvalid', `${path} must be a ${type}, got ${show(value)}`, { path });
  }
}
