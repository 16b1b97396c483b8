import { isThenable } from '../../platform/async/promises.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { StoreParts } from '../../core/store-parts.js';
import { limitOrDefault } from '../../core/store-settings.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { Expirer, type ExpirerParts } from './expirer.js';
import type { StoreWriter } from '../../core/store-writer.js';
import { Alarm } from './alarm.js';

export type ExpirySettings = Pick<ExpirerParts, 'expiry' | 'clockJumpMax'>;

type Needed = StoreParts &
  Partial<Pick<ProjectionParts, 'projector'>> & {
    readonly settings: ExpirySettings & Pick<ExpirerParts, 'references'> & { readonly limits: unknown };
    readonly quotas?: { readonly isNearLimit: boolean };
  };
export type ExpiryParts = Needed & { readonly expirer: Expirer };

/** @throws `DefinitionInvalid` */
export function expirySettings({ expiry = 'timer', clockJumpMax }: Partial<ExpirySettings>): ExpirySettings {
  if (!['timer', 'transactions'].includes(expiry))
    throw invalid('expiry', `must be 'timer' or 'transactions', got ${show(expiry)}`);
  return { expiry, clockJumpMax: limitOrDefault('clockJumpMax', clockJumpMax, 3_600_000) };
}

/** Deletes the rows that have expired before each transaction. */
export function addExpiry(parts: Needed): Pick<ExpiryParts, 'expirer'> {
  const { settings, engine, transactions, committer, whenWritable } = parts;
  const projections = () => parts.projector?.definitions ?? [];
  const { steadyClock } = platform;
  const isNearLimit = () => parts.quotas?.isNearLimit === true;
  const expirer = new Expirer({ ...settings, engine, transactions, committer, projections, isNearLimit, steadyClock });
  whenWritable.push(() => expirer.enforce(settings.definitions));
  return { expirer };
}

/** Starts the timer that deletes expired rows while no transactions run. */
export function startExpiryAlarm(parts: ExpiryParts, writer: StoreWriter): Alarm {
  const { expirer } = parts;
  return new Alarm(parts, writer, {
    retryMs: 60_000,
    next: () => expirer.next(),
    timeFor: (at) => expirer.timeFor(at),
    runDue: () => writer.commit(() => deletePortion(parts)),
  });
}

/**
 * Deletes the rows that have expired while a store was closed, so that its first reader does not see them. With a
 * writer that commits to memory, it has finished when it returns. It never rejects.
 */
export async function deleteOverdueRows(parts: ExpiryParts, writer: StoreWriter): Promise<void> {
  const { expirer, transactions, settings } = parts;
  try {
    if (settings.expiry !== 'timer' || expirer.next() === Infinity) return;
    const openedAt = transactions.now();
    while (expirer.next() <= openedAt) {
      writer.checkWritable();
      const committed = writer.commit(() => deletePortion(parts));
      const hasDeleted = isThenable(committed) ? await committed : committed;
      if (!hasDeleted) return;
    }
  } catch {
    // A store that cannot write now must still open. Its alarm tries again, and reports a failure.
  }
}

/** Deletes expired rows in one batch. Returns false if it could delete none. */
function deletePortion({ expirer, transactions, committer }: ExpiryParts): boolean {
  const { head } = committer;
  transactions.clock.datedBy(expirer, () => expirer.deleteDue(0, 1));
  return committer.head > head;
}
