// The `environment` option names where a program runs, and the log records the first such name. The name is part of the
// state, so every copy of the data has it. A process with another name replaces it only on `confirmEnvironment`.
//
// A process with another name does not start a new lineage, or one laptop that connects to production would pause
// production's effects. A missing name matches no name, because the likeliest mistake is a variable that is not set in
// staging. `resume` does not record the name, because code that resumes after every restore would also do so in
// staging.

import type { StoreParts } from '../../core/store-parts.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { derivedCopy, isSameLog } from '../../log/lineage.js';
import type { Position } from '../../log/position.js';
import {
  environmentChangedAt,
  environmentIn,
  isForeign,
  isNamed,
  sequencesToName,
} from '../../log/system-catalog/environment.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';

export interface EnvironmentSettings {
  /** Undefined if the `environment` option is not set. */
  readonly environment: string | undefined;
  /** True for a store of the command line, which needs no environment. */
  readonly isForTool: boolean;
}

type Needed = Pick<StoreParts, 'transactions' | 'metadata' | 'log'> & {
  readonly settings: EnvironmentSettings & { readonly machine?: unknown };
};

/** @throws `DefinitionInvalid` */
export function environmentSettings(options: {
  readonly environment?: unknown;
}): Pick<EnvironmentSettings, 'environment'> {
  const { environment } = options;
  const isName = typeof environment === 'string' && environment !== '' && environment.isWellFormed();
  if (environment !== undefined && !isName)
    throw invalid('environment', `must be a name such as 'production', got ${show(environment)}`);
  return { environment };
}

/** The work that reaches other systems. */
type OutsideWork = 'effects' | 'a mirror' | 'a subscription with `name` or `after`';

/** Call before such work starts on a stored log. @throws `DefinitionInvalid` */
export function requireEnvironmentFor(what: OutsideWork, settings: EnvironmentSettings): void {
  if (settings.environment !== undefined || settings.isForTool) return;
  throw invalid(
    'environment',
    `is required for ${what} on a stored log, so that a copy of the data cannot act as production. Give the store a ` +
      "name such as `environment: 'production'`, and keep it in a rollback",
  );
}

/** Records the environment with the next batch, if the log has none. A state machine needs an entry for it. */
export function addEnvironment({ transactions, settings: { environment, machine } }: Needed): void {
  if (environment === undefined || machine !== undefined) return;
  transactions.hooks.add('stamp', (tx) => {
    if (!isNamed(tx.storedSequences)) record(tx, environment);
  });
}

/** Records the environment in a non-empty log right away, since the log may be copied before the next write. */
export async function nameLog(parts: Needed, writer: Pick<StoreWriter, 'commit'>): Promise<void> {
  const { transactions, metadata, log, settings } = parts;
  const { environment } = settings;
  if (environment === undefined || log.head === 0 || isNamed(metadata.sequences)) return;
  await writer.commit(() => transactions.append(() => [], { environment }));
}

/** Implements `store.confirmEnvironment`. */
export async function confirmEnvironment(parts: Needed, writer: Pick<StoreWriter, 'commit'>): Promise<void> {
  const { transactions, metadata, settings } = parts;
  const { environment } = settings;
  if (!isForeign(environment, metadata.sequences)) return;
  const replace = (tx: OpenTransaction): readonly [] => {
    record(tx, environment);
    return [];
  };
  await writer.commit(() => transactions.append(replace, { environment: environment ?? null }));
}

/** Says why effects and mirrors are paused, and what to do. Undefined unless the log belongs to another environment. */
export function environmentMismatch(environment: string | undefined, sequences: Sequences): string | undefined {
  if (!isForeign(environment, sequences)) return undefined;
  const recorded = show(environmentIn(sequences));
  const own = environment === undefined ? 'none' : show(environment);
  return (
    `the log belongs to the environment ${recorded}, and this process names ${own}. If it runs there, pass ` +
    `environment: ${recorded}. If the log is a copy, or the name has changed, call confirmEnvironment()`
  );
}

/**
 * The lineage that an effect's row must have for the effect to run. A log that has changed its environment counts as a
 * copy, so that what was due before waits for `resume`.
 */
export function effectLineage(lineage: string, sequences: Sequences): string {
  const changedAt = environmentChangedAt(sequences);
  return changedAt === undefined ? lineage : derivedCopy(lineage, changedAt);
}

/** True if the log was copied or changed its environment after `position`. Older deliveries then wait for `resume`. */
export function isCopySince(position: Position, lineage: string, sequences: Sequences): boolean {
  return !isSameLog(position.lineage, lineage) || (environmentChangedAt(sequences) ?? 0) > position.offset;
}

function record(tx: OpenTransaction, environment: string | undefined): void {
  for (const [name, value] of Object.entries(sequencesToName(environment, tx.storedSequences, tx.offset)))
    tx.recordSequence(name, value);
}
