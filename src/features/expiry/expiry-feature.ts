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
  const { expirer, transactions } = parts;
  return new Alarm(parts, writer, {
    retryMs: 60_000,
    next: () => expirer.next(),
    timeFor: (at) => expirer.timeFor(at),
    runDue: () => writer.commit(() => transactions.clock.datedBy(expirer, () => expirer.deleteDue(0, 1))),
  });
}
