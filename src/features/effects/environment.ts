// A program can name where it runs, and the log records the first name. The record is part of the state, so every copy
// has it, however it was made. A process with another name changes nothing about it until it is told to.

import type { StoreParts } from '../../core/store-parts.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { derivedCopy, isSameLog } from '../../log/lineage.js';
import type { Position } from '../../log/position.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { ENVIRONMENT_PREFIX } from '../../txn/metadata/reserved-sequences.js';
import type { OpenTransaction } from '../../txn/transaction.js';

/** The offset of the batch that has recorded the present name; 0 if the log has none. */
const SINCE = `${ENVIRONMENT_PREFIX}since`;
/** Followed by a name: the offset of the last batch that has recorded it. */
const NAME_PREFIX = `${ENVIRONMENT_PREFIX}name.`;
/** The offset of the last batch that has replaced a name. */
const CHANGED = `${ENVIRONMENT_PREFIX}changed`;

export interface EnvironmentSettings {
  /** Undefined if the program names none. */
  readonly environment: string | undefined;
}

type Sequences = ReadonlyMap<string, number>;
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

/** True if the log has a name, and the program has another one or none. */
export function isForeign(environment: string | undefined, sequences: Sequences): boolean {
  if (!isNamed(sequences)) return false;
  return environment === undefined || sequences.get(NAME_PREFIX + environment) !== sequences.get(SINCE);
}

/** Says why effects and mirrors wait, and what to do. Undefined unless the log is foreign. */
export function environmentMismatch(environment: string | undefined, sequences: Sequences): string | undefined {
  if (!isForeign(environment, sequences)) return undefined;
  const [sequence] = [...sequences].find(([name, at]) => name.startsWith(NAME_PREFIX) && at === sequences.get(SINCE))!;
  const recorded = show(sequence.slice(NAME_PREFIX.length));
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
  const changedAt = sequences.get(CHANGED);
  return changedAt === undefined ? lineage : derivedCopy(lineage, changedAt);
}

/** True if the log has become a copy after a position, so that the effects of that time wait for `resume`. */
export function isCopySince(position: Position, lineage: string, sequences: Sequences): boolean {
  return !isSameLog(position.lineage, lineage) || (sequences.get(CHANGED) ?? 0) > position.offset;
}

/** True for the sequences of a batch that records a name. */
export function recordsEnvironment(sequences: Readonly<Record<string, number>> | undefined): boolean {
  return sequences?.[SINCE] !== undefined;
}

export function isNamed(sequences: Sequences): boolean {
  return (sequences.get(SINCE) ?? 0) > 0;
}

/** What the batch at an offset records to give the log a name. Nothing if it has that one: effects may be resumed. */
export function sequencesToName(environment: string | undefined, sequences: Sequences, offset: number) {
  const isChange = isForeign(environment, sequences);
  if (!isChange && (environment === undefined || isNamed(sequences))) return {};
  return {
    [SINCE]: environment === undefined ? 0 : offset,
    ...(environment !== undefined && { [NAME_PREFIX + environment]: offset }),
    ...(isChange && { [CHANGED]: offset }),
  } as Readonly<Record<string, number>>;
}

function record(tx: OpenTransaction, environment: string | undefined): void {
  for (const [name, value] of Object.entries(sequencesToName(environment, tx.storedSequences, tx.offset)))
    tx.recordSequence(name, value);
}
