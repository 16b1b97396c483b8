import { entriesUnder, type BatchSequences, type Sequences } from './sequences.js';

export const ENVIRONMENT_PREFIX = 'memoir.dependency.environment.';

/** The offset of the batch that recorded the current environment name; 0 if the log has none. */
const SINCE = `${ENVIRONMENT_PREFIX}since`;
/** Followed by an environment name. The value is the offset of the last batch that recorded that name. */
const NAME_PREFIX = `${ENVIRONMENT_PREFIX}name.`;
const CHANGED = `${ENVIRONMENT_PREFIX}changed`;

export function environmentIn(sequences: Sequences): string | undefined {
  return entriesUnder(sequences, NAME_PREFIX).find(([, offset]) => offset === sequences.get(SINCE))?.[0];
}

/** The offset of the last batch that changed or removed the log's environment name. */
export function environmentChangedAt(sequences: Sequences): number | undefined {
  return sequences.get(CHANGED);
}

export function environmentNamedAt(sequences: Sequences): number {
  return sequences.get(SINCE) ?? 0;
}

export function isNamed(sequences: Sequences): boolean {
  return environmentNamedAt(sequences) > 0;
}

/** True if the log records an environment, and this process has a different environment or none. */
export function isForeign(environment: string | undefined, sequences: Sequences): boolean {
  if (!isNamed(sequences)) return false;
  return environment === undefined || sequences.get(NAME_PREFIX + environment) !== sequences.get(SINCE);
}

/** True if a batch's sequences record the log's environment name. */
export function recordsEnvironment(sequences: BatchSequences | undefined): boolean {
  return sequences?.[SINCE] !== undefined;
}

/** The sequences that record an environment name at `offset`. Empty if unchanged, so resumed effects stay resumed. */
export function sequencesToName(environment: string | undefined, sequences: Sequences, offset: number): BatchSequences {
  const isChange = isForeign(environment, sequences);
  if (!isChange && (environment === undefined || isNamed(sequences))) return {};
  return {
    [SINCE]: environment === undefined ? 0 : offset,
    ...(environment !== undefined && { [NAME_PREFIX + environment]: offset }),
    ...(isChange && { [CHANGED]: offset }),
  };
}
