import type { TestRandom } from '../../../support/random/test-random.js';
import type { Row, Tx } from '../harness/store-types.js';
import type { Transaction } from './oracle.js';
import type { Input, Release } from './releases.js';

/** The share of the writes that show a changed `cap`, `alsoPaying` or `fee`. A check of a few batches misses them. */
const RARE = 0.08;

export function drawTransaction(random: TestRandom, input: Input, release: Release, at: number): Transaction {
  const moves = [];
  const accounts = new Map<string, Row | undefined>();
  for (let left = random.pick([1, 1, 2, 3]); left > 0; left--) {
    if (input === 'events') {
      moves.push({ sku: `s${random.below(6)}`, qty: random.bool(RARE) ? 9 : random.below(9) - 5 });
    } else {
      const id = `a${random.below(12)}`;
      accounts.set(id, random.bool(0.15) ? undefined : drawAccount(random, release, id));
    }
  }
  return { at, moves, accounts };
}

function drawAccount(random: TestRandom, { hasNote, noteName, hasSeats }: Release, id: string): Row {
  return {
    id,
    plan: `p${random.below(3)}`,
    status: random.bool(RARE) ? random.pick(['trial', 'due']) : 'active',
    cents: 1 + random.below(4),
    ...(hasNote && random.bool(0.7) && { [noteName]: `n${random.below(100)}` }),
    ...(hasSeats && { seats: 1 + random.below(5) }),
  };
}

export function applyTransaction(tx: Tx, { moves, accounts }: Transaction): void {
  for (const move of moves) tx.emit('Moved', { ...move }, {});
  for (const [id, row] of accounts) {
    if (row === undefined) tx['accounts']!.delete(id);
    else tx['accounts']!.put(row);
  }
}
