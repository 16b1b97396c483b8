import { isReserved, valueIn, type AnySequences } from './sequences.js';

/** Counts how often a timer was set. The name is exported because it is an ordinary counter, like those of `nextId`. */
export const TIMERS_SEQUENCE = 'memoir.timers';

/** True if a state has ever had a timer, or if a batch sets one. */
export function usesTimers(sequences: AnySequences): boolean {
  return valueIn(sequences, TIMERS_SEQUENCE) !== undefined;
}

/** True for the sequences of `nextId`, and for the serial numbers of timers. */
export function isCounter(sequence: string): boolean {
  return sequence === TIMERS_SEQUENCE || !isReserved(sequence);
}
