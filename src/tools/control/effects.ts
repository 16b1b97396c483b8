import { MemoirError } from '../../core/facade.js';
import type { StoreEffects, StoreStats } from '../../store/facade.js';

type From = 'earliest' | 'restore' | 'latest' | Date;

export function effectsOf(store: object): StoreEffects {
  const { effects } = store as { readonly effects?: StoreEffects };
  if (effects === undefined) throw new MemoirError('OptionInvalid', 'effects need a store from openStore, or a node');
  return effects;
}

/** Resumes all effects that wait after a restore, and returns their names. */
export async function resumeEffects(store: object, from: From): Promise<readonly string[]> {
  const effects = effectsOf(store);
  const waiting = statsOf(store).flatMap(({ name, state }) => (state === 'waiting' ? name : []));
  for (const name of waiting) await effects.resume(name, { from });
  return waiting;
}

/** `state` is the store itself, or that of a node. A program without effects has no parked deliveries. */
export function listParked(store: object, state: object): ReturnType<StoreEffects['parked']> {
  return statsOf(state).length === 0 ? [] : effectsOf(store).parked();
}

function statsOf(store: object): StoreStats['effects'] {
  return (store as { stats(): StoreStats }).stats().effects;
}
