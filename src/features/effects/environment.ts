// A program can name where it runs, and the log records the first name. The record is part of the state, so every copy
// has it, however it was made. A process with another name changes nothing about it until it is told to.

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
  /** Undefined if the program names none. */
  readonly environment: string | undefined;
}

type Needed = Pick<StoreParts, 'transactions' | 'metadata' | 'log'> & {
  readonly settings: EnvironmentSettings & { readonly machine?: unknown };
};

/** @throws `DefinitionInvalid` */
export function environmentSettings({ environment }: { readonly environment?: unknown }): EnvironmentSettings {
  if (environment === undefined) return { environment };
  if (typeof environment === 'string' && environment !== '' && environment.isWellFormed()) return { environment };
  throw invalid('environment', `must be a name such as 'production', got ${show(environment)}`);
}

/** A log without a name gets that of the program with the next batch; that of a node gets it from the leader. */
export function addEnvironment({ transactions, settings: { environment, machine } }: Needed): void {
  if (environment === undefined || machine !== undefined) return;
  transactions.hooks.add('stamp', (tx) => {
    if (!isNamed(tx.storedSequences)) record(tx, environment);
  });
}

/** Names a log that has data at once, since it may be copied before the program writes to it. */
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

/** Says why effects and mirrors wait, and what to do. Undefined unless the log is foreign. */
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

/** True if the log has become a copy after a position, so that the effects of that time wait for `resume`. */
export function isCopySince(position: Position, lineage: string, sequences: Sequences): boolean {
  return !isSameLog(position.lineage, lineage) || (environmentChangedAt(sequences) ?? 0) > position.offset;
}

function record(tx: OpenTransaction, environment: string | undefined): void {
  for (const [name, value] of Object.entries(sequencesToName(environment, tx.storedSequences, tx.offset)))
    tx.recordSequence(name, value);
}
