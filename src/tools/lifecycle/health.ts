import { MemoirError } from '../../core/facade.js';
import type { ServerApp, ServerBackup } from './server-types.js';

const BACKUP_LATE_MS = 20_000;
const SUBSCRIPTION_LATE_MS = 60_000;

type Check = () => boolean | Promise<boolean>;

/** The checks, by their paths. */
export function healthChecks({ store }: ServerApp, backup: ServerBackup | undefined): ReadonlyMap<string, Check> {
  return new Map<string, Check>([
    ['/health', () => isWritable(store)],
    ['/health/backup', () => backup !== undefined && isBackedUp(backup)],
    ['/health/deliveries', () => store.stats().effects.every(({ parked }) => parked === 0)],
    ['/health/effects', () => store.stats().effects.every(({ state }) => state !== 'waiting')],
    ['/health/subscriptions', () => areSubscriptionsRunning(store)],
  ]);
}

/** After a disk failure, the store refuses writes until it is opened again. An empty transaction detects that. */
export async function isWritable(store: ServerApp['store']): Promise<boolean> {
  try {
    await store.transact((() => undefined) as never);
    return true;
  } catch (error) {
    // A restart does not help against an expired claim: the store continues when the bucket is back.
    return !(error instanceof MemoirError && error.code === 'LogRefused' && error.reason !== 'ClaimExpired');
  }
}

function isBackedUp(backup: ServerBackup): boolean {
  const { state, ageMs } = backup.status();
  return state === 'empty' || (state !== 'failed' && ageMs < BACKUP_LATE_MS);
}

/** False if a restore has invalidated a named subscription, one has stopped acknowledging, or a load stalls. */
function areSubscriptionsRunning(store: ServerApp['store']): boolean {
  const { consumers = [], subscriptions = [] } = store.stats();
  if (subscriptions.some(({ loadStalledMs = 0 }) => loadStalledMs >= SUBSCRIPTION_LATE_MS)) return false;
  return consumers.every(({ status, ageMs }) => status !== 'invalid' && ageMs < SUBSCRIPTION_LATE_MS);
}
