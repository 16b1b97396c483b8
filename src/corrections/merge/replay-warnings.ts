import { replayedUpTo } from '../../log/system-catalog/replays.js';
import { MemoirError } from '../../platform/errors.js';
import type { ForkLink } from './fork-link.js';
import type { ReplayWarning } from './merge-types.js';

/** The warnings of a fork's replays, plus one if a replay that ends after the fork's origin is already merged. */
export function warningsOf(
  parent: ForkLink['parent'],
  { base, warnings }: { readonly base: number; readonly warnings: readonly ReplayWarning[] },
  origin: number,
): readonly ReplayWarning[] {
  const offset = replayedUpTo(parent.pending.sequences);
  if (base === origin || offset <= origin) return warnings;
  const message =
    `a replay up to batch ${offset} is already merged, so its correction may count twice: ` +
    'fork at that batch or later, or check the rows';
  return [...warnings, { kind: 'correction', offset, message }];
}

/** The groups are in the order of their first warnings. */
export function byKind(warnings: readonly ReplayWarning[]): readonly (readonly ReplayWarning[])[] {
  return [...Map.groupBy(warnings, ({ kind }) => kind).values()];
}

/** @param warnings at least one */
export function warningsError(warnings: readonly ReplayWarning[]): MemoirError {
  const causes = byKind(warnings).map(({ 0: first, length }) => {
    const others = length === 1 ? '' : `, and ${length - 1} more`;
    return `\n- '${first!.kind}'${others}: ${first!.message}`;
  });
  const message =
    'the merge is refused, because it may not give the rows that the fixed code would have. `warnings` lists the ' +
    `batches; to merge anyway, accept them with \`ignoreWarnings\`.${causes.join('')}`;
  return new MemoirError('Conflict', message, { reason: 'ReplayWarning', offset: warnings[0]!.offset, warnings });
}
