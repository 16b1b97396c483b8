import { MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { compareKeys, type Key } from '../../codecs/keys/key.js';
import type { Engine } from '../../engine/tables/engine.js';
import { missingKey, type References, type TableReference } from './references.js';

/** Rows checked per step. */
const ROWS_PER_STEP = 256;

/** An error lists the primary keys of at most this many rows. */
const KEYS_MAX = 1000;

/** A row that refers to a missing one. */
interface BrokenRow {
  readonly key: Key;
  readonly referenced: Key;
}

/**
 * Finds stored rows that refer to missing ones: a reference may be newer than the rows, or a program without it may
 * have written them. Yields after each step.
 *
 * @param onError receives the errors of references with `existing: 'report'`
 * @throws `RowInvalid` for the others
 */
export function* checkStoredReferences(
  tables: Engine['tables'],
  references: Pick<References, 'all'>,
  onError: (error: MemoirError) => void,
): Generator<undefined> {
  const errors: MemoirError[] = [];
  for (const reference of references.all) {
    const table = tables.get(reference.table)!;
    const broken: BrokenRow[] = [];
    for (let slot = 0; slot < table.rows.length; slot++) {
      const row = table.rows.at(slot);
      const referenced = row === undefined ? undefined : missingKey(tables, reference, row);
      if (referenced !== undefined) broken.push({ key: table.keyOf(row!), referenced });
      if (slot % ROWS_PER_STEP === 0) yield undefined;
    }
    if (broken.length === 0) continue;
    broken.sort((a, b) => compareKeys(a.key, b.key));
    const error = brokenRowsError(reference, broken);
    if (reference.existing === 'refuse') throw error;
    errors.push(error);
  }
  for (const error of errors) onError(error);
}

/** Runs `checkStoredReferences` in time slices. @throws (rejects) `RowInvalid` */
export async function checkReferencesInSlices(
  { tables }: Engine,
  options: { readonly references: Pick<References, 'all'>; readonly onError: (error: unknown) => void },
): Promise<void> {
  const check = checkStoredReferences(tables, options.references, options.onError);
  for await (const _ of inSlices(check, SLICE_MS, platform));
}

function brokenRowsError(reference: TableReference, broken: readonly BrokenRow[]): MemoirError {
  const { name, table, target, fields, existing } = reference;
  const [{ key, referenced }] = broken as [BrokenRow, ...BrokenRow[]];
  const [rows, refer] = broken.length === 1 ? ['1 row', 'refers'] : [`${broken.length} rows`, 'refer'];
  const advice =
    existing === 'report'
      ? 'New writes are checked; correct the stored rows'
      : "Correct them with a program that does not have the reference, or pass `existing: 'report'` to it";
  return new MemoirError(
    'RowInvalid',
    `${rows} of ${table} ${refer} to missing rows of ${target} (reference ${name}), for example ` +
      `${key.map(show).join(', ')} to ${referenced.map(show).join(', ')}. ${advice}`,
    {
      reason: 'ReferenceViolation',
      table,
      key,
      keys: broken.slice(0, KEYS_MAX).map((one) => one.key),
      actual: broken.length,
      referenced: { table: target, key: referenced },
      path: fields.join(','),
    },
  );
}
