import type { Row } from '../../codecs/definitions/index-definition.js';
import { tupleOf } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';

/** A `MergeConflict` without the types of its table. */
export interface AnyConflict {
  readonly table: string;
  readonly key: unknown;
  readonly kind: 'insert' | 'update' | 'delete' | 'invalid';
  readonly fields: readonly string[];
  readonly base: Row | undefined;
  readonly ours: Row | undefined;
  readonly theirs: Row | undefined;
  readonly merged?: Row;
}

/** Returns `'ours'`, `'theirs'`, `'delete'`, a row, or undefined to leave the conflict open. */
export type AnyResolve = (conflict: AnyConflict) => unknown;

/** The conflicts of a merge. */
export interface FoundConflicts {
  /** The unresolved conflicts. Their rows keep the values of `ours`. */
  readonly conflicts: AnyConflict[];
  /** The conflicts that `resolve` has decided. */
  readonly resolved: AnyConflict[];
}

/** The error for unresolved conflicts. @param refusal the start of the message, which names the refused operation */
export function conflictError(refusal: string, conflicts: readonly AnyConflict[]): MemoirError {
  const { table, key, kind, fields } = conflicts[0]!;
  const causes = {
    insert: 'both sides have inserted it',
    update: `both sides have changed ${fields.join(', ')}`,
    delete: 'one side has deleted it, and the other has changed it',
    invalid: 'the changes of both sides together do not fit its schema',
  };
  const others = conflicts.length === 1 ? '' : `, and ${conflicts.length - 1} more`;
  const first = `${table} ${tupleOf(key).map(show).join(', ')}`;
  const summary = `${refusal}, because of a conflict in ${first} (${causes[kind]})${others}`;
  const message = `${summary}: pass \`resolve\` to decide, or \`dryRun\` to see all`;
  return new MemoirError('Conflict', message, {
    reason: 'MergeConflict',
    summary,
    table,
    key: tupleOf(key),
    conflicts,
  });
}
