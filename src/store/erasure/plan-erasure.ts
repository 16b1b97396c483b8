import { copyPlain, isPlainObject } from '../../codecs/values/plain-data.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { kindOf, type AnyChange, type Meta } from '../../log/batch.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { TableState } from '../../projections/tables/table-state.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import type { StoreParts } from '../store-parts.js';
import type { ErasurePlan, RowPatch } from './erasure-plan.js';
import type { OldTexts } from './old-texts.js';

/** What the caller of `erase` wants, checked. */
export interface ErasureRequest {
  readonly table: TableState;
  /** As callers write it. */
  readonly key: unknown;
  readonly fields: Readonly<Record<string, unknown>> | undefined;
  readonly texts: readonly string[] | undefined;
  readonly meta: Meta;
}

/** @throws `OptionInvalid`, `KeyInvalid`, `MetaInvalid` */
export function checkErasure(parts: StoreParts, target: unknown, options: unknown): ErasureRequest {
  checkOptions('the row to erase', target, ['table', 'key']);
  checkOptions('erase', options, ['fields', 'texts', 'meta']);
  const { table: name, key } = target as { readonly table?: unknown; readonly key?: unknown };
  const { fields, texts, meta } = options as Readonly<Record<'fields' | 'texts' | 'meta', unknown>>;
  const table = parts.engine.tables.get(name as string);
  if (table === undefined) throw new MemoirError('OptionInvalid', `the store has no table ${show(name)}`);
  if (isDerivedIn(parts)(table.name))
    throw new MemoirError(
      'OptionInvalid',
      `the store writes ${table.name} itself: erase the row that its rows are made from, and pass texts that only ` +
        'events have as `texts`',
      { table: table.name },
    );
  table.toPrimaryKey(key);
  if (fields !== undefined && (!isPlainObject(fields) || Object.keys(fields).length === 0))
    throw new MemoirError('OptionInvalid', `fields must be an object with new values, got ${show(fields)}`);
  const isText = (text: unknown): boolean => typeof text === 'string' && text !== '' && text.isWellFormed();
  if (texts !== undefined && !(Array.isArray(texts) && texts.every(isText)))
    throw new MemoirError(
      'OptionInvalid',
      `texts must be a list of well-formed, non-empty strings, got ${show(texts)}`,
    );
  const labels = parts.transactions.prepare(meta === undefined ? {} : { meta });
  return { table, key, fields, texts: texts as readonly string[] | undefined, meta: labels.meta };
}

/** Whether the store writes a table itself: those of projections and streams, and what effects have to do. */
export function isDerivedIn({ projector, settings }: Pick<StoreParts, 'projector' | 'settings'>) {
  return (table: string): boolean =>
    projector?.definitions.some(({ tables }) => tables.has(table)) === true || settings.internalTables.has(table);
}

/** The statement of an erasure. A row that no longer exists can still have a history. */
export function writeErasure(tx: OpenTransaction, { table, key, fields }: ErasureRequest): void {
  if (fields === undefined) tx.writer(table.name).delete(key);
  else tx.writer(table.name).update(key, fields);
}

/** Finds out what an erasure would change now, without changing anything. @throws the errors of `transact` */
export function planErasure(parts: StoreParts, request: ErasureRequest, texts: OldTexts): ErasurePlan {
  const body = (tx: PublicTransaction): void => writeErasure(PublicTransaction.openOf(tx), request);
  // Rows that have expired by now have nothing to do with the erased one.
  const { changes, violations } = parts.transactionParts.expirer.pauseDuring(() =>
    parts.transactions.dryRun(body, {}),
  ) as { readonly changes: readonly AnyChange[]; readonly violations: readonly MemoirError[] };
  if (violations.length > 0) throw violations[0]!;
  const present = request.table.rowByKey(request.table.toPrimaryKey(request.key));
  texts.addRow(present);
  const isDerived = isDerivedIn(parts);
  const others = changes.flatMap((change) => patchOf(change, isDerived(change.table) ? texts : undefined) ?? []);
  const own = isSameRow(request);
  const after = changes.find(own)?.after ?? present;
  const target = targetOf(request, after);
  return { patches: [target, ...others.filter((patch) => !own(patch))], texts: texts.list(request.texts) };
}

function isSameRow({ table, key }: ErasureRequest): (other: Pick<RowPatch, 'table' | 'key'>) => boolean {
  const own = table.toPrimaryKey(key);
  return (other) => other.table === table.name && equalPlain(table.toPrimaryKey(other.key), own);
}

function targetOf({ table, key, fields }: ErasureRequest, after: Row | undefined): RowPatch {
  const copied = copyPlain(key, 'RowInvalid');
  if (fields === undefined) return { table: table.name, key: copied };
  return { table: table.name, key: copied, fields: Object.keys(fields).map((name) => fieldOf(name, after!)) };
}

/**
 * How the history of a row changes that the transaction changes, too. If the row is deleted, because it refers to the
 * erased one or was made from it, its history goes. Otherwise, its fields have their new values from the start.
 *
 * @param texts for a row that the store writes itself: only fields with one of them were copied from the erased row
 */
function patchOf({ table, key, before, after }: AnyChange, texts: OldTexts | undefined): RowPatch | undefined {
  if (kindOf(before, after) === 'insert') return undefined;
  if (after === undefined) return { table, key };
  const changed = Object.keys({ ...before, ...after }).filter((name) => !equalPlain(before![name], after[name]));
  const names = texts === undefined ? changed : changed.filter((name) => texts.isPartOf(before![name]));
  return names.length === 0 ? undefined : { table, key, fields: names.map((name) => fieldOf(name, after)) };
}

function fieldOf(name: string, row: Row): readonly [string, unknown?] {
  return row[name] === undefined ? [name] : [name, row[name]];
}
