import { randomFrom } from '../peers/random.js';

const CHARACTERS = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const SYLLABLES = ['BAR', 'OUGHT', 'ABLE', 'PRI', 'PRES', 'ESE', 'ANTI', 'CALLY', 'ATION', 'EING'];

/** The last name for a number below 1,000 (clause 4.3.2.3). */
export function lastName(n: number): string {
  return Array.from(String(n).padStart(3, '0'), (digit) => SYLLABLES[Number(digit)]).join('');
}

/** Generators of repeatable values. All bounds are inclusive. */
export function randomValues(seed: number) {
  const next = randomFrom(seed);
  const buffer = Buffer.alloc(500);
  const between = (low: number, high: number): number => low + (next() % (high - low + 1));
  const characters = (length: number, kinds: number): string => {
    for (let i = 0; i < length; i++) buffer[i] = CHARACTERS.charCodeAt(next() % kinds);
    return buffer.toString('latin1', 0, length);
  };
  return {
    between,
    text: (low: number, high = low) => characters(between(low, high), CHARACTERS.length),
    digits: (length: number) => characters(length, 10),
    /** NURand of clause 2.1.6, with its constants A and C. */
    skewed: (a: number, c: number, low: number, high: number) =>
      (((between(0, a) | between(low, high)) + c) % (high - low + 1)) + low,
  };
}
