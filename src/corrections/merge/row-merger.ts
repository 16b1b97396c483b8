import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { cloneData, isPlainObject } from '../../codecs/values/plain-data.js';
import { equalRows, keepUnknownFields } from '../../codecs/values/unknown-fields.js';
import { systemTableOf } from '../../codecs/schema/table-roles.js';
import { MemoirError, show } from '../../platform/errors.js';
import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { AnyConflict, AnyResolve, FoundConflicts } from './conflicts.js';
import { changedFields, mergeFields, withFields } from './merge-fields.js';
import { normalForm } from './write-rows.js';

/** The three versions of a row. */
export interface Versions extends Pick<AnyConflict, 'base' | 'ours' | 'theirs'> {
  readonly table: TableState;
  readonly key: Key;
}

type Cause = Pick<AnyConflict, 'kind' | 'fields' | 'merged'>;

/** The row that `ours` and `theirs` each stand for in a conflict. */
type Sides = Readonly<Record<'ours' | 'theirs', () => Row | undefined>>;

/** Merges one or more changes into one row, and collects their conflicts. It writes nothing. */
export class RowMerger {
  hasOpenConflict = false;
  readonly #tx: OpenTransaction;
  readonly #resolve: AnyResolve | undefined;
  readonly #found: FoundConflicts;
  /** The fields, or the row, of conflicts not resolved as 'theirs'. Any further change to them is a conflict, too. */
  #kept: readonly string[] | 'row' | undefined;

  constructor(tx: OpenTransaction, resolve: AnyResolve | undefined, found: FoundConflicts) {
    this.#tx = tx;
    this.#resolve = resolve;
    this.#found = found;
  }

  /** Returns the row, in normal form unless a conflict is open; undefined if it is deleted. */
  merge(versions: Versions): Row | undefined {
    const { table, base, ours, theirs } = versions;
    if (this.#kept === undefined && equalRows(base, ours)) return theirs && normalForm(this.#tx, table, theirs);
    if (equalRows(base, theirs)) return ours;
    if (ours === undefined && (base === undefined || theirs === undefined)) return undefined;
    if (ours === undefined || theirs === undefined)
      return this.#decide(versions, { kind: 'delete', fields: changedFields(base!, (ours ?? theirs)!) });
    if (base === undefined) return this.#decide(versions, { kind: 'insert', fields: changedFields(ours, theirs) });
    if (systemTableOf(table)?.role.merge === 'rows')
      return this.#decide(versions, { kind: 'update', fields: changedFields(ours, theirs), merged: ours });

    const kept = this.#kept === 'row' ? changedFields(base, theirs) : this.#kept;
    const { merged, fields } = mergeFields(base, ours, theirs, kept);
    if (fields.length === 0) return this.#validated(versions, merged);
    const sides = {
      ours: () => this.#validated(versions, merged),
      theirs: () => this.#validated(versions, withFields(merged, fields, theirs)),
    };
    return this.#decide(versions, { kind: 'update', fields, merged }, sides);
  }

  /** Validates a merged row: the fields of two valid rows can together break a refinement, or mix union branches. */
  #validated(versions: Versions, merged: Row): Row | undefined {
    try {
      return normalForm(this.#tx, versions.table, merged);
    } catch (error) {
      if (!(error instanceof MemoirError)) throw error;
      const fields = changedFields(versions.ours!, versions.theirs!);
      return this.#decide(versions, { kind: 'invalid', fields, merged });
    }
  }

  #wholeRows({ table, ours, theirs }: Versions): Sides {
    return { ours: () => ours, theirs: () => theirs && normalForm(this.#tx, table, theirs) };
  }

  #decide(versions: Versions, cause: Cause, sides = this.#wholeRows(versions)): Row | undefined {
    const { table, key, base, ours, theirs } = versions;
    const place = { table: table.name, key: table.definition.bare ? key[0] : key };
    const conflict = cloneData({ ...place, ...cause, base, ours, theirs });
    const decision = this.#resolve?.(conflict);
    this.#found[decision === undefined ? 'conflicts' : 'resolved'].push(conflict);
    const isByField = cause.kind === 'update' && decision !== 'delete';
    if (decision !== 'theirs') this.#keep(isByField ? cause.fields : 'row');
    if (decision === undefined) {
      this.hasOpenConflict = true;
      return isByField ? cause.merged : ours;
    }
    if (decision === 'ours' || decision === 'theirs') return sides[decision]();
    if (decision === 'delete') return undefined;
    if (!isPlainObject(decision)) throw decisionError(decision);
    const row = normalForm(this.#tx, table, { ...decision });
    if (compareKeys(table.keyOf(row), key) !== 0) throw keyError(versions);
    keepUnknownFields((cause.merged ?? ours ?? theirs)!, row);
    if (isByField) this.#keep(changedFields(cause.merged!, row));
    return row;
  }

  #keep(part: readonly string[] | 'row'): void {
    const kept = this.#kept ?? [];
    this.#kept = part === 'row' || kept === 'row' ? 'row' : [...new Set([...kept, ...part])];
  }
}

function decisionError(decision: unknown): MemoirError {
  if (isThenable(decision)) ignoreRejection(decision);
  const got = isThenable(decision) ? 'a promise' : show(decision);
  const message = `resolve must return 'ours', 'theirs', 'delete', a row or undefined, got ${got}`;
  return new MemoirError('OptionInvalid', message, { path: 'resolve' });
}

function keyError({ table: { name }, key }: Versions): MemoirError {
  const message = `resolve must not change the primary key of ${name} ${key.map(show).join(', ')}`;
  return new MemoirError('KeyChanged', message, { table: name, key: cloneData(key) });
}
