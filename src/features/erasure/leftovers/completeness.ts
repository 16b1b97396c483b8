import type { Warn } from '../../../platform/warnings.js';
import type { ErasureDoubt, ErasureReceipt } from '../erasure-types.js';

type Lists = Pick<ErasureReceipt, 'remaining' | 'undeclared' | 'unsure' | 'searched' | 'undefinedTables'>;

/** Describes the non-empty lists that make a receipt incomplete, each with the names in it. */
export function openLists({ remaining, undeclared, unsure, searched, undefinedTables }: Lists): readonly string[] {
  const names = {
    remaining: remaining.map(({ table }) => table),
    undeclared: undeclared.map(({ name }) => name),
    unsure: unsure.filter(mayBePersonal).map(({ event, place }) => event ?? place),
    searched,
    undefinedTables,
  };
  return Object.entries(names)
    .filter(([, some]) => some.length > 0)
    .map(([list, some]) => `\`${list}\` (${[...new Set(some)].join(', ')})`);
}

/**
 * True if an unreplaced match may be personal data. That excludes `spared` matches, which are part of another row's
 * value, and `shared` matches outside events, which identify nobody (a role name, for example).
 */
function mayBePersonal({ isReplaced, reason, place }: ErasureDoubt): boolean {
  return !isReplaced && reason !== 'spared' && (reason !== 'shared' || place === 'event');
}

/** Warns of an incomplete erasure. The message contains no key and no value, since it may be logged. */
export function warnOfIncomplete(warn: Warn, table: string, receipt: ErasureReceipt): void {
  if (receipt.isComplete) return;
  const { offset } = receipt;
  const message = (): string =>
    `the erasure of a row of ${table} in batch ${offset} ${receipt.isFound ? leftValues(receipt) : FOUND_NOTHING}. ` +
    'If your code checks `isComplete` of the receipt, pass `allowIncomplete: true`';
  warn('ErasureIncomplete', { table, offset }, message);
}

const FOUND_NOTHING =
  'has found no trace of its key, so it cannot tell what is left: the key is wrong, or the row was erased before';

function leftValues(receipt: ErasureReceipt): string {
  return (
    `may have left personal values in the store: its receipt lists ${openLists(receipt).join(', ')}. Check ` +
    "the rows in `remaining`, which may be other people's, and erase again with the other values as `texts`. " +
    'Declaring `personal` or `personalMeta` helps only later erasures, once the key is gone: check those with ' +
    '`dryRun` first, and name tables whose rows are meant to stay in `keep`'
  );
}
