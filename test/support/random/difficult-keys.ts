import { compareParts, type Key, type KeyPart } from '../../../src/codecs/keys/key.js';
import type { RangeBound } from '../../../src/codecs/keys/key-range.js';
import type { TestRandom } from './test-random.js';

/** Generates keys of one kind. For ordered kinds, greater `n` give greater keys. */
export type KeyGenerator = (random: TestRandom, n: number) => Key;

const NUMBERS = [
  0,
  -0,
  1,
  -1,
  Infinity,
  -Infinity,
  5e-324,
  -5e-324,
  2 ** 53,
  -(2 ** 53),
  Number.MAX_VALUE,
  2 ** 31,
  0.1,
];
const UNITS = ['a', 'b', '\0', '\x01', '\x7f', 'é', '\ue000', '\uffff', '😀', '\u{10ffff}'];
const digits = (n: number) => String(n).padStart(8, '0');

export function difficultText(random: TestRandom, lengthMax: number): string {
  let text = '';
  for (let left = random.below(lengthMax + 1); left > 0; left--) text += random.pick(UNITS);
  return text;
}

export function difficultNumber(random: TestRandom): number {
  if (random.bool(0.2)) return random.pick(NUMBERS);
  const size = 10 ** (random.below(600) - 300);
  return (random.next() - 0.5) * (random.bool(0.5) ? size : 1_000);
}

function anyPart(random: TestRandom): KeyPart {
  switch (random.below(6)) {
    case 0:
      return null;
    case 1:
      return random.bool(0.5);
    case 2:
      return BigInt(random.below(2 ** 20)) ** BigInt(random.below(9)) * (random.bool(0.5) ? 1n : -1n);
    case 3:
      return new Date((random.below(2_000) - 1_000) * 10 ** random.below(9));
    case 4:
      return difficultNumber(random);
    default:
      return difficultText(random, 24);
  }
}

/** Kinds of keys that are difficult to encode as a prefix, to hash or to order. */
export const KEY_GENERATORS: readonly KeyGenerator[] = [
  (_random, n) => [n],
  (_random, n) => [`id-${digits(n)}`],
  // All have the same encoded prefix.
  (_random, n) => [`a text longer than any encoded prefix ${digits(n)}`],
  // They differ only after several encoded prefixes.
  (random, n) => [`${'long '.repeat(9)}${random.pick(['', '\0', 'é'])}`, random.below(3), digits(n)],
  (random, n) => ['x'.repeat(60 + random.below(16)), n % 500],
  (random, n) => [`eleven byte`, n + random.below(8) / 8],
  (random, n) => [random.pick(['open', 'done']), n],
  (_random, n) => [n % 7],
  (random) => [difficultNumber(random)],
  (random) => [random.next() * 2 ** 48, random.next()],
  (random) => [difficultText(random, 24)],
  (random) => [difficultText(random, 3), difficultText(random, 3), difficultText(random, 20)],
  (random) => Array.from({ length: random.below(4) }, () => anyPart(random)),
];

/** Keys of all kinds. */
export const mixedKeys: KeyGenerator = (random, n) => random.pick(KEY_GENERATORS)(random, n);

/** A bound on, before or after a key or a prefix of it. */
export function boundNear(key: Key, random: TestRandom): RangeBound {
  const side = random.bool(0.5) ? -1 : 1;
  const parts = random.bool(0.5) ? key : key.slice(0, random.below(key.length + 1));
  const last = parts.at(-1);
  if (typeof last === 'string' && random.bool(0.5)) {
    const start = [...last].slice(0, random.below(last.length + 1)).join('');
    return { parts: [...parts.slice(0, -1), start], side, isPrefix: true };
  }
  return { parts, side: parts.length === key.length && random.bool(0.3) ? 0 : side, isPrefix: false };
}

/** Compares a key with a bound: negative if the key is before it, positive if after, 0 if the bound is the key. */
export function compareToBound(key: Key, { parts, side, isPrefix }: RangeBound): number {
  for (const [i, part] of parts.entries()) {
    if (i === key.length) return -1;
    const own = key[i]!;
    if (isPrefix && i === parts.length - 1 && typeof own === 'string' && own.startsWith(part as string)) return -side;
    const order = compareParts(own, part);
    if (order !== 0) return order;
  }
  return side === 0 && key.length > parts.length ? 1 : -side;
}
