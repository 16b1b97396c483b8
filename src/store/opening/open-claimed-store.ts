import type { OutboxProcessor } from '../../changes/effects/outbox-processor.js';
import type { LogPlan } from '../../log/byte-log.js';
import { OPEN_CLAIMED, type ClaimedPlan } from '../../log/stored/claimed-plan.js';
import type { FullSettings } from '../full-settings.js';
import { STORE_PARTS } from '../store-reader.js';

interface StoppableStore {
  [STORE_PARTS](): { readonly effects: OutboxProcessor | undefined };
  close(): Promise<void>;
}

/** Opens a store that closes when its log loses the claim. Its state is then outdated, so it must not serve reads. */
export async function openClaimedStore<S extends object>(
  { environment, onError, retain }: FullSettings,
  plan: ClaimedPlan,
  openOn: (source: Pick<LogPlan, 'open'>) => Promise<S>,
): Promise<S> {
  const state: { store?: S; failure?: Error } = {};
  const stop = (cause: Error): void => {
    state.failure = cause;
    if (state.store !== undefined) void stopStore(state.store as StoppableStore);
  };
  const retainedBytes = typeof retain === 'object' ? retain.bytes : undefined;
  state.store = await openOn({
    open: (standby) => plan[OPEN_CLAIMED]({ standby, environment, retainedBytes, onError, stop }),
  });
  if (state.failure === undefined) return state.store;
  await stopStore(state.store as StoppableStore);
  throw state.failure;
}

async function stopStore(store: StoppableStore): Promise<void> {
  // Stop the effects first, since `close` alone would let their running handlers finish.
  store[STORE_PARTS]().effects?.setActive(false);
  // `close` rejects with the failure that the log has reported.
  await store.close().catch(() => undefined);
}
