import { entriesUnder, type CatalogWriter, type Sequences } from './sequences.js';

/**
 * The limits that can decide the outcome of a transaction, by name: those of `Limits`, `filterRows`, `rows` and `bytes`
 * of the store, and `rows.<table>` and `bytes.<table>`. What has no limit is absent.
 */
export type NamedLimits = Readonly<Record<string, number>>;

const PREFIX = 'memoir.setting.limit.';

/** The value of the sequence of a limit that was lifted. */
const NO_LIMIT = -1;

/** Always recorded, so it tells whether the log has limits. */
const FIRST = 'rowBytesMax';

export function limitsIn(sequences: Sequences): NamedLimits | undefined {
  if (!sequences.has(PREFIX + FIRST)) return undefined;
  return Object.fromEntries(entriesUnder(sequences, PREFIX).filter(([, limit]) => limit >= 0));
}

export function replaceLimits(tx: CatalogWriter, before: NamedLimits | undefined, after: NamedLimits): void {
  for (const name of Object.keys({ [FIRST]: 0, ...before, ...after }))
    tx.setSequence(PREFIX + name, after[name] ?? NO_LIMIT);
}
