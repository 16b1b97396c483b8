import type { ServerState } from '../local/server-state.js';
import type { Origin } from './command-queue.js';

/** The part of a state that tells its store. */
export type Place = Pick<ServerState, 'store' | 'position'>;

export function originOf({ store, position }: ServerState): Origin {
  return store === undefined ? { lineage: position.lineage } : { store };
}

/** True if a command is known to belong to another store than that of a state. */
export function isForeign(madeIn: Origin | undefined, state: Place | undefined): boolean {
  if (madeIn === undefined || state?.store === undefined) return false;
  return madeIn.store === undefined ? madeIn.lineage !== state.position.lineage : madeIn.store !== state.store;
}

/** Says why a foreign command is not sent. */
export function whyHeld({ store }: Origin): string {
  const place = store === undefined ? 'another store' : `the store ${store}`;
  return `it was made in ${place}, and waits until the user is back there`;
}
