import { MemoirError } from '../../platform/errors.js';
import { RESERVED_PREFIX } from '../../txn/metadata/reserved-sequences.js';
import type { ForkLink } from './fork-link.js';
import type { ReplayWarning } from './merge-types.js';

/** The highest offset up to which a merged fork has replayed. */
export const REPLAYED_SEQUENCE = `${RESERVED_PREFIX}replayed`;

/** The warnings of a fork's replays. Another correction can be merged at any time, so that is looked up now. */
export function warningsOf({ parent, base, warnings }: ForkLink, origin: number): readonly ReplayWarning[] {
  const offset = parent.pending.sequences.get(REPLAYED_SEQUENCE) ?? 0;
  if (base === origin || offset <= origin) return [...warnings];
  const message =
    `a replay up to batch ${offset} is already merged, so its correction may count twice: ` +
    'fork at that batch or later, or check the rows';
  return [...warnings, { kind: 'correction', offset, message }];
}

export function warningError({ kind, offset, message }: ReplayWarning): MemoirError {
  const text = `the replay has warned that ${message}. To merge anyway, pass \`ignoreWarnings: ['${kind}']\``;
  return new MemoirError('Conflict', text, { reason: 'ReplayWarning', offset });
}
