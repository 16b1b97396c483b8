import { encodeKey } from '../../../../../src/codecs/keys/key-encoding.js';
import type { Key, KeyPart } from '../../../../../src/codecs/keys/key.js';
import { UniqueKeyMap } from '../../../../../src/engine/indexes/unique-key-map.js';
import { hashKey } from '../../../../../src/engine/indexes/key-hash.js';
import { KEY_GENERATORS, type KeyGenerator } from '../../../../support/random/difficult-keys.js';
import { assertSame, testAgainstModel, type ModelTest } from '../../../../support/random/model-test.js';
import type { TestRandom } from '../../../../support/random/test-random.js';

/** Functions that reduce the number of hashes, and the number of entries for which they are fast enough. */
const HASHES: readonly (readonly [reduce: (hash: number) => number, sizeMax: number])[] = [
  [(hash) => hash, 8_000],
  [(hash) => hash & 0xfff, 2_000],
  [(hash) => -(hash & 0x7), 100],
  [() => 15, 30],
];

const encode = (key: Key) => Buffer.from(encodeKey(key)).toString('latin1');

/**
 * Compares the hash table with a Map by encoded keys. Some hash functions have few values, which leads to long probe
 * sequences with tombstones. Tables have a fixed number of key parts, whose last part is stored, or a varying one.
 */
class UniqueKeyMapTest implements ModelTest {
  readonly #random: TestRandom;
  readonly #model = new Map<string, number>();
  readonly #keys: Key[] = [];
  readonly #encoded: string[] = [];
  readonly #freeRefs: number[] = [];
  #width = 0;
  #table = this.#newTable();
  #hash = HASHES[0]![0];
  #sizeMax = 0;
  #peak = 0;
  #keyGenerator: KeyGenerator = KEY_GENERATORS[0]!;
  #addRate = 0.5;
  #remaining = 0;

  constructor(random: TestRandom) {
    this.#random = random;
  }

  operate(): void {
    if (this.#remaining-- === 0) this.#startPhase();
    const choice = this.#random.next();
    if (choice < 0.3) this.#find();
    else if (this.#random.bool(this.#addRate) && this.#model.size < this.#sizeMax) this.#add();
    else this.#remove();
    assertSame(this.#table.size, this.#model.size, 'size');
    this.#peak = Math.max(this.#peak, this.#model.size);
    if (this.#table.bytes > 8 * (Math.max(16, (2 * (this.#peak + 1)) / 0.3) + this.#keys.length))
      throw new Error(`${this.#table.bytes} bytes for ${this.#peak} entries`);
  }

  check(): void {
    for (const ref of this.#model.values()) this.#compare(this.#keys[ref]!);
  }

  #newTable(): UniqueKeyMap {
    const hasKey = (ref: number, key: Key, spared: number) =>
      spared === 0
        ? this.#encoded[ref] === encode(key)
        : encode(this.#keys[ref]!.slice(0, -spared)) === encode(key.slice(0, -spared));
    return new UniqueKeyMap({ hasKey }, this.#width);
  }

  #startPhase(): void {
    const random = this.#random;
    this.#remaining = 500 + random.below(4_000);
    this.#addRate = random.pick([0.1, 0.3, 0.5, 0.5, 0.7, 0.95]);
    this.#keyGenerator = random.pick(KEY_GENERATORS);
    if (!random.bool(0.25)) return;
    this.check();
    this.#width = random.below(4);
    this.#table = this.#newTable();
    this.#model.clear();
    // Their width may be different.
    this.#keys.length = this.#freeRefs.length = 0;
    this.#peak = 0;
    [this.#hash, this.#sizeMax] = random.pick(HASHES);
    if (random.bool(0.3)) this.#sizeMax = 10;
  }

  #hashOf(key: Key): number {
    return this.#hash(hashKey(key));
  }

  /** Looks up an equal key that is a different object. */
  #compare(key: Key): void {
    const equal = key.map(equalPart);
    assertSame(hashKey(equal), hashKey(key), 'the hash of an equal key');
    assertSame(hashKey([...equal, 1], key.length), hashKey(key), 'the hash of the first parts');
    assertSame(this.#table.find(this.#hashOf(equal), equal), this.#model.get(encode(key)) ?? -1, 'find');
  }

  #find(): void {
    const isKnown = this.#keys.length > 0 && this.#random.bool(0.6);
    this.#compare(isKnown ? this.#random.pick(this.#keys) : this.#newKey());
  }

  #newKey(): Key {
    const key = this.#keyGenerator(this.#random, this.#random.below(2 ** 21));
    return this.#width === 0 ? key : Array.from({ length: this.#width }, (_, i) => key[i] ?? key.length);
  }

  #add(): void {
    const key = this.#newKey();
    if (this.#model.has(encode(key))) return this.#compare(key);
    const ref = this.#freeRefs.pop() ?? this.#keys.length;
    this.#keys[ref] = key;
    this.#encoded[ref] = encode(key);
    this.#model.set(encode(key), ref);
    this.#table.add(this.#hashOf(key), ref, key.at(-1) ?? null);
    return this.#compare(key);
  }

  #remove(): void {
    const ref = this.#keys.length > 0 ? this.#random.below(this.#keys.length) : 0;
    const key = this.#keys[ref];
    if (key === undefined || this.#model.get(encode(key)) !== ref) return;
    this.#model.delete(encode(key));
    this.#table.remove(this.#hashOf(key), ref);
    this.#compare(key);
    this.#freeRefs.push(ref);
  }
}

function equalPart(part: KeyPart): KeyPart {
  if (part === 0) return -part;
  return part instanceof Date ? new Date(part) : part;
}

testAgainstModel('UniqueKeyMap', (random) => new UniqueKeyMapTest(random));
