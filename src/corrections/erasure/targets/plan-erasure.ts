import { copyPlain, isPlainObject } from '../../../codecs/values/plain-data.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { AnyChange, Meta } from '../../../log/batch.js';
import { checkFlag, checkOptions, MemoirError, show } from '../../../platform/errors.js';
import { PublicTransaction, type OpenTransaction } from '../../../txn/transaction.js';
import { NO_WRITE_RULES } from '../../../txn/writes/write-context.js';
import { checkRules } from './declared-fields.js';
import type { ErasureParts } from '../erasure-parts.js';
import { checkPlaces, type NamedPlaces } from '../places/place-names.js';
import { keyId, type ErasurePlan, type FieldValue, type RowPatch } from './erasure-plan.js';
import type { ErasedValues, OldTexts } from '../texts/old-texts.js';

type Patches = readonly RowPatch[];

/** The validated arguments of `erase`. */
export interface ErasureRequest extends ErasedValues, NamedPlaces {
  readonly meta: Meta;
  readonly isDryRun: boolean;
}

export const ERASE_OPTIONS = ['fields', 'texts', 'eraseIn', 'keep', 'meta', 'dryRun'];

/** @throws `OptionInvalid`, `KeyInvalid`, `MetaInvalid`, `DefinitionInvalid` */
export function checkErasure(parts: ErasureParts, target: unknown, options: unknown): ErasureRequest {
  checkOptions('the row to erase', target, ['table', 'key']);
  checkOptions('erase', options, ERASE_OPTIONS);
  const { table: name, key } = target as { readonly table?: unknown; readonly key?: unknown };
  const { fields, texts = [], eraseIn, keep, meta, dryRun } = options as Readonly<Record<string, unknown>>;
  const table = parts.engine.tables.get(name as string);
  if (table === undefined) throw new MemoirError('OptionInvalid', `the store has no table ${show(name)}`);
  if (parts.settings.derivedTables.has(table.name))
    throw new MemoirError(
      'OptionInvalid',
      `the store writes ${table.name} itself: erase the row that its rows are made from`,
      { table: table.name },
    );
  table.toPrimaryKey(key);
  if (fields !== undefined && (!isPlainObject(fields) || Object.keys(fields).length === 0))
    throw new MemoirError('OptionInvalid', `fields must be an object with new values, got ${show(fields)}`);
  const isText = (text: unknown): boolean => typeof text === 'string' && text !== '' && text.isWellFormed();
  if (!Array.isArray(texts) || !texts.every(isText))
    throw new MemoirError('OptionInvalid', 'texts must be a list of well-formed, non-empty strings', { path: 'texts' });
  checkRules(parts);
  return {
    table,
    key: copyPlain(key, 'RowInvalid'),
    fields: fields && { ...fields },
    texts: [...(texts as readonly string[])],
    ...checkPlaces(parts, { table: table.name, key }, eraseIn, keep),
    meta: parts.transactions.prepare(meta === undefined ? {} : { meta }).meta,
    isDryRun: checkFlag('dryRun', dryRun),
  };
}

/**
 * Deletes or updates the erased row. Deleting a missing row is allowed, since it can still have a history.
 *
 * @param named the patches for the fields that `eraseIn` names
 */
export function writeErasure(tx: OpenTransaction, { table, key, fields }: ErasureRequest, named: Patches): void {
  tx.isErasure = true;
  // In `fields`, undefined is the way to remove a field. And an erasure must not have to wait for a migration.
  tx.rules = NO_WRITE_RULES;
  if (fields === undefined) tx.writer(table.name).delete(key);
  else if (tx.writer(table.name).has(key)) tx.writer(table.name).update(key, fields);
  else throw missingRow(table.name);
  for (const patch of named) {
    const writer = tx.writer(patch.table);
    const row = writer.get(patch.key);
    if (row !== undefined && patch.where!.every(([field, value]) => equalPlain(row[field], value)))
      writer.update(patch.key, Object.fromEntries(patch.fields!.map(([field, value]) => [field, value])));
  }
}

function missingRow(table: string): MemoirError {
  const message = `${table} has no such row. If it was deleted, its history remains: erase it without \`fields\``;
  return new MemoirError('RowNotFound', message, { table });
}

/** The changes that `writeErasure` would make now. @throws the errors of `transact` */
export function statementChanges(
  parts: ErasureParts,
  request: ErasureRequest,
  named: Patches = [],
): readonly AnyChange[] {
  const body = (tx: PublicTransaction): void => writeErasure(PublicTransaction.openOf(tx), request, named);
  // Pause expiry, so that deletions of expired rows are not attributed to the erasure.
  const { changes, violations } = parts.expirer.pauseDuring(() => parts.transactions.dryRun(body, {})) as {
    readonly changes: readonly AnyChange[];
    readonly violations: readonly MemoirError[];
  };
  if (violations.length > 0) throw violations[0]!;
  return changes;
}

/** What was found in the history. */
export interface PlanInput {
  readonly texts: OldTexts;
  /** The patches for the rows that refer to the erased one. */
  readonly patches: Patches;
  /** The patches for the fields that `eraseIn` names. */
  readonly named: Patches;
  /** The tables of the projections that cannot be folded again. */
  readonly searched: readonly string[];
}

/** Finds out what an erasure would change now, without changing anything. @throws the errors of `transact` */
export function planErasure(parts: ErasureParts, request: ErasureRequest, input: PlanInput): ErasurePlan {
  const { texts, patches, named, searched } = input;
  const { table, key } = request;
  const changes = statementChanges(parts, request, named);
  const present = table.rowByKey(table.toPrimaryKey(key));
  texts.addRow(present);
  const copies = changes.flatMap((change) => (searched.includes(change.table) && patchOfCopy(change, texts)) || []);
  const id = keyId(table.name, key);
  const after = changes.find((one) => one.table === table.name && keyId(one.table, one.key) === id)?.after ?? present;
  return {
    ...texts.plan(),
    patches: [targetOf(request, after), ...patches, ...named, ...copies],
    eraseIn: request.eraseIn,
    searched: searched.map((name) => [name]),
  };
}

function targetOf({ table, key, fields }: ErasureRequest, after: Row | undefined): RowPatch {
  if (fields === undefined) return { table: table.name, key };
  return { table: table.name, key, fields: Object.keys(fields).map((name) => fieldOf(name, after!)) };
}

/**
 * The patch for the history of a row that a searched projection changes when it folds the erasure. A deleted row loses
 * its history. Otherwise, the fields that held an erased string get their new values in all versions.
 */
function patchOfCopy({ table, key, before, after }: AnyChange, texts: OldTexts): RowPatch | undefined {
  if (before === undefined) return undefined;
  if (after === undefined) return { table, key };
  const names = Object.keys(before).filter(
    (name) => !equalPlain(before[name], after[name]) && texts.isPartOf(before[name]),
  );
  return names.length === 0 ? undefined : { table, key, fields: names.map((name) => fieldOf(name, after)) };
}

function fieldOf(name: string, row: Row): FieldValue {
  return row[name] === undefined ? [name] : [name, row[name]];
}
