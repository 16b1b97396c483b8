// Log timestamps never decrease, so once a batch has the current time, no older history can be imported. A store that
// writes batches automatically (for effects, expiry or timers) therefore rejects transactions that set their time with
// `at`. The option `importing` turns those automatic writes off.

import { usesTimers } from '../../log/system-catalog/timers.js';
import type { EffectParts } from '../../changes/effects/effects-feature.js';
import type { ExpiryParts } from '../../constraints/expiry/expiry-feature.js';
import type { TimerParts } from '../../commands/timers/timers-feature.js';
import { invalidDefinition as invalid, MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { AnyTransactOptions } from '../../txn/transaction-runner.js';
import type { OpenTransaction } from '../../txn/transaction.js';

type Needed = EffectParts & ExpiryParts & TimerParts & { readonly settings: { readonly machine: unknown } };

/** If `clock` goes back by more than this many ms, the application is probably using it to backdate batches. */
const BACK_MAX_MS = 3_600_000;

/** The settings for `importing`, which override the settings of expiry and timers. @throws `DefinitionInvalid` */
export function importSettings({ importing = false }: { readonly importing?: unknown }) {
  if (typeof importing !== 'boolean') throw invalid('importing', `must be true or false, got ${show(importing)}`);
  return { importing, ...(importing && ({ expiry: 'transactions', timers: 'manual' } as const)) };
}

export function addImporting(parts: Needed): void {
  const { settings, transactions } = parts;
  if (settings.importing) return transactions.clock.stop();
  transactions.hooks.set('checkDated', 'importing', (tx) => refuseOwnBatches(parts, tx));
  if (settings.clock !== platform.clock && settings.machine === undefined) watchClock(parts);
}

export function hasTime(options: unknown): boolean {
  return (options as AnyTransactOptions | null)?.at !== undefined;
}

/** Replaces the body of a transaction without `at`, so that the error is thrown or rejected like any other. */
export function refuseUndated(): never {
  const message = 'a store with `importing: true` needs `at` in each transaction. After the import, open it without';
  throw new MemoirError('OptionInvalid', message, { path: 'at' });
}

function refuseOwnBatches(parts: Needed, tx: OpenTransaction): void {
  const work = ownWork(parts, tx);
  if (work === undefined) return;
  const message =
    `\`at\` needs a store that is opened with \`importing: true\`: this one would ${work} in batches that are dated ` +
    'today, and no earlier time can follow those';
  throw new MemoirError('OptionInvalid', message, { reason: 'ImportingNeeded', path: 'at' });
}

function ownWork({ settings, expirer }: Needed, tx: OpenTransaction): string | undefined {
  const hasEffects = settings.outbox !== undefined || (settings.releases?.newerEffects().size ?? 0) > 0;
  if (hasEffects) return 'run its effects for old events, and record that';
  if (expirer.isActive && settings.expiry === 'timer') return 'delete expired rows';
  if (settings.timers === 'automatic' && usesTimers(tx.changedSequences)) return 'fire timers';
  return undefined;
}

/** Warns if `clock` has gone far back, so that a batch gets a later time than `clock` returned. */
function watchClock({ settings, transactions }: Needed): void {
  let latestReading = -Infinity;
  transactions.hooks.add('stamp', ({ at, offset }) => {
    const { lastReading } = transactions.clock;
    latestReading = Math.max(latestReading, lastReading);
    // If the log is dated in the future, the clock may have been corrected.
    if (Math.min(at, latestReading) - lastReading <= BACK_MAX_MS || at > platform.clock()) return;
    const message = (): string =>
      `\`clock\` has gone back to ${show(new Date(lastReading))}, but the time of a log never does: batch ${offset} ` +
      `is dated ${show(new Date(at))}. To import a history, sort it by time, and pass \`at\` to \`transact\``;
    settings.warn('ClockBehind', { path: 'clock', offset }, message);
  });
}
