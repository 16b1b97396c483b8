import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import type { BlockStore, ExpectedBlock } from '../../../src/storage/blocks/block-store.js';
import { sliceBlocks, sliceValues } from '../../../src/storage/blocks/slices.js';

/** A database where the blocks of a log can be opened again and again, as by several processes. */
export interface BlockDatabase {
  /** @param timeoutMs how long a call is repeated; the default of the store if absent */
  open(log: string, timeoutMs?: number): Promise<BlockStore>;
  stop?(): Promise<void>;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function bytesOf(text: string): Uint8Array {
  return encoder.encode(text);
}

export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Faster than `toEqual` for a million bytes. */
function areEqual(a: Uint8Array | undefined, b: Uint8Array): boolean {
  return a?.length === b.length && a.every((byte, i) => byte === b[i]);
}

/** The first `count` of some blocks, or all. */
export async function blocksOf(blocks: AsyncIterable<Uint8Array>, count = Infinity): Promise<string[]> {
  const all: string[] = [];
  for await (const block of blocks) if (all.push(textOf(block)) === count) break;
  return all;
}

/** Appends `block 1`, `block 2` … up to `last`. */
export async function fill(store: BlockStore, last: number, first = 1): Promise<void> {
  for (let index = first; index <= last; index++)
    expect(await store.append(index, bytesOf(`block ${index}`))).toBe(undefined);
}

/** The texts of `fill`. */
export function filled(first: number, last: number): string[] {
  return Array.from({ length: last - first + 1 }, (_, i) => `block ${first + i}`);
}

let logs = 0;

/** Tests that a database keeps the contract of `BlockStore`. */
export function blockStoreContract(name: string, start: () => Promise<BlockDatabase>): void {
  describe(`${name} keeps the contract of a block store`, () => {
    let database: BlockDatabase;
    beforeAll(async () => void (database = await start()), 60_000);
    afterAll(() => database.stop?.());

    /** Opens a log several times. */
    const open = async (count: number, log = `log-${++logs}`, timeoutMs?: number): Promise<BlockStore[]> => {
      const stores = await Promise.all(Array.from({ length: count }, () => database.open(log, timeoutMs)));
      onTestFinished(async () => void (await Promise.all(stores.map((store) => store.close()))));
      return stores;
    };

    appends(open);
    reads(open);
    follows(open);
    values(open);
    slices(open);
  });
}

type Open = (count: number, log?: string, timeoutMs?: number) => Promise<BlockStore[]>;

function appends(open: Open): void {
  it('has no blocks at first', async () => {
    const [store] = await open(1);
    expect(await store!.range()).toEqual({ first: 1, last: 0 });
    expect(await blocksOf(store!.read(1, 0))).toEqual([]);
  });

  it('returns any bytes unchanged', async () => {
    const [store, other] = await open(2);
    const blocks = [Uint8Array.from({ length: 256 }, (_, i) => i), bytesOf('Grüße, 世界 \0\n'), Uint8Array.of(0)];
    for (const [i, block] of blocks.entries()) expect(await store!.append(i + 1, block)).toBe(undefined);
    const read: Uint8Array[] = [];
    for await (const block of other!.read(1, 3)) read.push(block);
    expect(read).toEqual(blocks);
  });

  it('lets one append win each index, and returns its block to the others', async () => {
    const stores = await open(4);
    for (let index = 1; index <= 25; index++) {
      const results = await Promise.all(stores.map((store, i) => store.append(index, bytesOf(`${index} by ${i}`))));
      const winner = results.indexOf(undefined);
      const expected = stores.map((_, i) => (i === winner ? undefined : `${index} by ${winner}`));
      expect(results.map((block) => block && textOf(block))).toEqual(expected);
    }
    expect(await stores[0]!.append(26, bytesOf('the next'))).toBe(undefined);
  });

  it('returns the stored block to an append that is repeated', async () => {
    const [store] = await open(1);
    await fill(store!, 3);
    for (const index of [3, 1])
      expect(await store!.append(index, bytesOf('another'))).toEqual(bytesOf(`block ${index}`));
    expect(await blocksOf(store!.read(1, 3))).toEqual(filled(1, 3));
  });

  it('refuses a block that does not follow the last one', async () => {
    const [store] = await open(1, undefined, 1_000);
    await expect(store!.append(2, bytesOf('a gap'))).rejects.toMatchObject({ code: 'LogRefused' });
    await fill(store!, 2);
    await expect(store!.append(4, bytesOf('a gap'))).rejects.toMatchObject({ code: 'LogRefused' });
    await fill(store!, 3, 3);
    expect(await blocksOf(store!.read(1, 3))).toEqual(filled(1, 3));
  });

  it('appends only after the expected block, if it can compare blocks', async () => {
    const [store] = await open(1, undefined, 1_000);
    await fill(store!, 1);
    const [prefix, timeline] = [bytesOf('block 2'), await store!.timeline?.()];
    expect(await store!.append(2, bytesOf('block 2, and more'), { prefix: bytesOf('block 1'), timeline })).toBe(
      undefined,
    );
    if (store!.matches === undefined) return;
    const wrong: ExpectedBlock[] = [{ prefix: bytesOf('block 1') }, { prefix: bytesOf('block 3') }];
    if (timeline !== undefined) wrong.push({ prefix, timeline: 'another' });
    const refusal = { code: 'LineageChanged' };
    for (const expected of wrong) {
      expect(await store!.matches(2, expected)).toBe(false);
      await expect(store!.append(3, bytesOf('block 3'), expected)).rejects.toMatchObject(refusal);
    }
    expect(await store!.matches(3, { prefix })).toBe(false);
    await expect(store!.append(4, bytesOf('a gap'), { prefix })).rejects.toMatchObject(refusal);
    expect(await store!.matches(2, { prefix, timeline })).toBe(true);
    expect(await store!.append(3, bytesOf('block 3'), { prefix, timeline })).toBe(undefined);
    expect(await store!.append(3, bytesOf('too late'), { prefix })).toEqual(bytesOf('block 3'));
  });

  it('stores a block and a value at the size limit, and refuses larger ones', async () => {
    const [store, other] = await open(2);
    const limit = store!.bytesMax;
    const largest = new Uint8Array(limit).fill(255);
    const tooLarge = new Uint8Array(limit + 1);
    const refusal = { code: 'LogRefused', limit, actual: limit + 1 };
    const blockLimit = store!.rebuildBytesMax ?? limit;
    const blockRefusal = { code: 'LogRefused', limit: blockLimit, actual: blockLimit + 1 };
    await expect(store!.append(1, new Uint8Array(blockLimit + 1))).rejects.toMatchObject(blockRefusal);
    await expect(store!.put('large', tooLarge)).rejects.toMatchObject(refusal);
    expect(await store!.append(1, largest)).toBe(undefined);
    await store!.put('large', largest);
    for await (const block of other!.read(1, 1)) expect(areEqual(block, largest)).toBe(true);
    expect(areEqual(await other!.get('large'), largest)).toBe(true);
  });
}

function reads(open: Open): void {
  it('reads between two indexes, inclusive', async () => {
    const [store] = await open(1);
    await fill(store!, 120);
    for (const [from, to] of [
      [1, 120],
      [7, 7],
      [50, 119],
      [9, 8],
    ] as const)
      expect(await blocksOf(store!.read(from, to))).toEqual(filled(from, to));
  });

  it('removes old blocks, and never the last one', async () => {
    const [store, other] = await open(2);
    await store!.truncate(5);
    await fill(store!, 9);
    await store!.truncate(6);
    await store!.truncate(3);
    expect(await other!.range()).toEqual({ first: 6, last: 9 });
    expect(await blocksOf(other!.read(6, 9))).toEqual(filled(6, 9));
    const compacted = { code: 'OffsetCompacted' };
    for (const index of [1, 5]) {
      await expect(blocksOf(other!.read(index, 9))).rejects.toMatchObject(compacted);
      await expect(other!.append(index, bytesOf('too late'))).rejects.toMatchObject(compacted);
      await expect(blocksOf(other!.follow(index, new AbortController().signal))).rejects.toMatchObject(compacted);
    }
    await store!.truncate(1_000);
    expect(await other!.range()).toEqual({ first: 9, last: 9 });
    await fill(other!, 10, 10);
    expect(await blocksOf(store!.read(9, 10))).toEqual(filled(9, 10));
  });
}

function follows(open: Open): void {
  it('follows from any index, with the blocks that come later', async () => {
    const [store, other] = await open(2);
    const ending = new AbortController();
    await fill(store!, 70);
    const following = [1, 70, 71].map((from) => blocksOf(other!.follow(from, ending.signal), 100 - from + 1));
    await fill(store!, 100, 71);
    expect(await Promise.all(following)).toEqual([filled(1, 100), filled(70, 100), filled(71, 100)]);
  });

  it('ends when the signal aborts, or the store closes', async () => {
    const [store, other] = await open(2);
    const ending = new AbortController();
    const aborted = blocksOf(store!.follow(1, ending.signal));
    const closed = blocksOf(other!.follow(1, new AbortController().signal));
    await fill(store!, 2);
    await blocksOf(store!.follow(1, new AbortController().signal), 2);
    ending.abort();
    expect(filled(1, 2)).toEqual(expect.arrayContaining(await aborted));
    expect(await blocksOf(store!.follow(1, ending.signal))).toEqual([]);
    await other!.close();
    expect(filled(1, 2)).toEqual(expect.arrayContaining(await closed));
  });

  it('leaves no gap for a slow follower whose next blocks are removed', async () => {
    const [store, other] = await open(2);
    await fill(store!, 1);
    const following = other!.follow(1, new AbortController().signal)[Symbol.asyncIterator]();
    expect((await following.next()).value).toEqual(bytesOf('block 1'));
    await fill(store!, 300, 2);
    await store!.truncate(299);
    const seen: string[] = [];
    const readOn = async (): Promise<void> => {
      while (seen.length < 299) seen.push(textOf((await following.next()).value as Uint8Array));
    };
    // It may have received them before they were removed.
    await readOn().catch((error: unknown) => expect(error).toMatchObject({ code: 'OffsetCompacted' }));
    expect(seen).toEqual(filled(2, seen.length + 1));
  });
}

function values(open: Open): void {
  it('stores values by name', async () => {
    const [store, other] = await open(2);
    expect(await store!.get('a')).toBe(undefined);
    const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
    await store!.put('a', bytes);
    expect(await other!.get('a')).toEqual(bytes);
    await other!.put('a', bytesOf('second'));
    expect(await store!.get('a')).toEqual(bytesOf('second'));
    await store!.delete('a');
    await store!.delete('a');
    expect(await other!.get('a')).toBe(undefined);
    await other!.put('a', bytesOf('third'));
    expect(await store!.get('a')).toEqual(bytesOf('third'));
  });

  it('loses no value while other processes store and remove theirs', async () => {
    const stores = await open(3);
    const names = ['a', 'b', 'c'];
    await Promise.all([stores[0]!.delete('d'), ...names.map((name, i) => stores[i]!.put(name, bytesOf(name)))]);
    expect(await stores[0]!.list('')).toEqual(names);
  });

  it('lists names by prefix in ascending order', async () => {
    const [store] = await open(1);
    const names = ['b', 'a/b.c', 'a', 'a/b', 'ab', 'a-b', 'a_b', 'a.b', 'A', 'a/10', 'a/9', '..', 'a/b/c.'];
    for (const name of names) await store!.put(name, bytesOf(name));
    expect(await store!.list('')).toEqual(names.toSorted());
    expect(await store!.list('a/')).toEqual(['a/10', 'a/9', 'a/b', 'a/b.c', 'a/b/c.']);
    expect(await store!.list('a/b.')).toEqual(['a/b.c']);
    expect(await store!.list('c')).toEqual([]);
    await store!.delete('a/b');
    expect(await store!.list('a/b')).toEqual(['a/b.c', 'a/b/c.']);
    for (const name of await store!.list('')) expect(await store!.get(name)).toEqual(bytesOf(name));
  });

  it('keeps logs apart whose names have a common prefix', async () => {
    const name = `log-${++logs}`;
    const names = [name, `${name}0`, `${name}-`, `${name}_values`];
    const stores = (await Promise.all(names.map((one) => open(1, one)))).flat();
    for (const [i, store] of stores.entries()) {
      await fill(store, i + 1);
      await store.put('name', bytesOf(names[i]!));
    }
    for (const [i, store] of stores.entries()) {
      expect(await store.range()).toEqual({ first: 1, last: i + 1 });
      expect(await store.list('')).toEqual(['name']);
      expect(await store.get('name')).toEqual(bytesOf(names[i]!));
    }
  });
}

function slices(open: Open): void {
  it('reads parts of blocks and values, in the given order', async () => {
    const [store] = (await open(1)) as [BlockStore];
    await fill(store, 3);
    await store.truncate(2);
    await store.put('a/b', bytesOf('x'.repeat(50_000) + 'a value'));
    const blocks = await sliceBlocks(
      store,
      [3, 1, 2, 9, 3].map((key, at) => ({ key, at, length: 5 })),
    );
    const parts = await sliceValues(
      store,
      ['a', 'a/b'].map((key) => ({ key, at: 50_002, length: 3 })),
    );
    expect(blocks.map((part) => part && textOf(part))).toEqual(['block', undefined, 'ock 2', undefined, 'k 3']);
    expect(parts.map((part) => part && textOf(part))).toEqual([undefined, 'val']);
  });
}
