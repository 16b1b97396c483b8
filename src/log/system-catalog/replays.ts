import { raiseSequence, type CatalogWriter, type Sequences } from './sequences.js';

const REPLAYED = 'memoir.replayed';

/** The highest offset up to which a merged fork has replayed; 0 if none has. */
export function replayedUpTo(sequences: Sequences): number {
  return sequences.get(REPLAYED) ?? 0;
}

export function recordReplay(tx: CatalogWriter, offset: number): void {
  raiseSequence(tx, REPLAYED, offset);
}

export function isReplayMark(name: string): boolean {
  return name === REPLAYED;
}
