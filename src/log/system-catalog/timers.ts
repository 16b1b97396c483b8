import { isReserved, valueIn, type AnySequences, type CatalogWriter, type Sequences } from './sequences.js';

/** Counts how often a timer was set. The name is exported for replays, which allocate all counters by name. */
export const TIMERS_SEQUENCE = 'memoir.timers';

/** The serial number of the timer that was set last; 0 if there is none. */
export function lastTimerSerial(sequences: Sequences | undefined): number {
  return sequences?.get(TIMERS_SEQUENCE) ?? 0;
}

/** Runs the write of a timer with the next serial number. If the write is refused, the number stays unused. */
export function withNextSerial(tx: CatalogWriter, write: (serial: number) => unknown): void {
  const last = tx.changedSequences?.get(TIMERS_SEQUENCE) ?? lastTimerSerial(tx.storedSequences);
  write(last + 1);
  tx.recordSequence(TIMERS_SEQUENCE, last + 1);
}

/** True if a state has ever had a timer, or if a batch sets one. */
export function usesTimers(sequences: AnySequences): boolean {
  return valueIn(sequences, TIMERS_SEQUENCE) !== undefined;
}

/** True for the sequences of `nextId`, and for the serial numbers of timers. */
export function isCounter(sequence: string): boolean {
  return sequence === TIMERS_SEQUENCE || !isReserved(sequence);
}
