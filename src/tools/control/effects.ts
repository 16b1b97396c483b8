import { MemoirError } from '../../core/facade.js';
import type { StoreStats } from '../../store/facade.js';

type From = 'earliest' | 'restore' | 'latest' | Date;

interface StoreWithEffects {
  stats(): StoreStats;
  readonly effects?: { resume(effect: string, options: { readonly from: From }): Promise<void> };
}

/** Resumes all effects that wait after a restore, and returns their names. */
export async function resumeEffects(given: object, from: From): Promise<readonly string[]> {
  const store = given as StoreWithEffects;
  const { effects } = store;
  if (effects === undefined) throw new MemoirError('OptionInvalid', 'resuming effects needs a store from openStore');
  const waiting = store.stats().effects.flatMap(({ name, state }) => (state === 'waiting' ? name : []));
  for (const name of waiting) await effects.resume(name, { from });
  return waiting;
}
