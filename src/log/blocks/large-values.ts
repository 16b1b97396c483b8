import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { BlockRef } from './block-chain.js';
import type { BlockStore } from './block-store.js';

/** Parts that are read at the same time. */
const READ_AHEAD = 4;

/** Parts of a value that is still incomplete after a day are removed: its writer has failed. */
const ABANDONED_MS = 86_400_000;

/** What the names of descriptions and of parts begin with. */
const NAMES = 'large/';
const PARTS = 'parts/';

export interface Description {
  readonly parts: string;
  readonly count: number;
  /** The value is only valid while the log has this block. */
  readonly block?: BlockRef | undefined;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Stores values of any size in a `BlockStore`: parts first, then a small value that names them. So a value is complete
 * or absent.
 */
export class LargeValues {
  readonly #store: BlockStore;

  constructor(store: BlockStore) {
    this.#store = store;
  }

  async put(name: string, chunks: AsyncIterable<Uint8Array>, block?: BlockRef): Promise<void> {
    const previous = await this.describe(name);
    const parts = `${PARTS}${platform.clock()}-${platform.lineage()}`;
    let count = 0;
    for await (const part of inParts(chunks, this.#store.bytesMax)) await this.#store.put(`${parts}/${count++}`, part);
    await this.#store.put(NAMES + name, encoder.encode(JSON.stringify({ parts, count, block } satisfies Description)));
    if (previous !== undefined) await this.#deleteParts(previous);
  }

  /** @throws (rejects) `Damaged` */
  async get(name: string): Promise<Uint8Array | undefined> {
    const found = await this.describe(name);
    if (found === undefined) return undefined;
    const { parts, count } = found;
    const all: (Uint8Array | undefined)[] = [];
    while (all.length < count) {
      const names = Array.from({ length: Math.min(READ_AHEAD, count - all.length) }, (_, i) => all.length + i);
      all.push(...(await Promise.all(names.map(async (part) => this.#store.get(`${parts}/${part}`)))));
    }
    if (!all.includes(undefined)) return concat(all as readonly Uint8Array[]);
    // They are gone if the value was replaced or deleted in the meantime.
    if (!this.#store.isLinearizable || (await this.describe(name))?.parts !== parts) return undefined;
    throw new MemoirError('Damaged', `the database has lost a part of ${name}`);
  }

  /** The names that start with a prefix, in ascending order. */
  async list(prefix: string): Promise<readonly string[]> {
    return (await this.#store.list(NAMES + prefix)).map((name) => name.slice(NAMES.length));
  }

  async delete(name: string): Promise<void> {
    const found = await this.describe(name);
    await this.#store.delete(NAMES + name);
    if (found !== undefined) await this.#deleteParts(found);
  }

  /** Removes the parts of values that were never completed. */
  async deleteAbandoned(): Promise<void> {
    const old = platform.clock() - ABANDONED_MS;
    const names = await this.#store.list(PARTS);
    const abandoned = names.filter((name) => Number.parseInt(name.slice(PARTS.length), 10) < old);
    if (abandoned.length === 0) return;
    const used = new Set<string | undefined>();
    for (const name of await this.list('')) used.add((await this.describe(name))?.parts);
    for (const name of abandoned) if (!used.has(name.slice(0, name.lastIndexOf('/')))) await this.#store.delete(name);
  }

  async describe(name: string): Promise<Description | undefined> {
    const bytes = await this.#store.get(NAMES + name);
    if (bytes === undefined) return undefined;
    try {
      return JSON.parse(decoder.decode(bytes)) as Description;
    } catch (cause) {
      throw new MemoirError('Damaged', `the value ${name} is not the description of a large value`, { cause });
    }
  }

  async #deleteParts({ parts, count }: Description): Promise<void> {
    for (let part = 0; part < count; part++) await this.#store.delete(`${parts}/${part}`);
  }
}

async function* inParts(chunks: AsyncIterable<Uint8Array>, size: number): AsyncGenerator<Uint8Array> {
  let part = new Uint8Array(size);
  let filled = 0;
  for await (const chunk of chunks) {
    for (let from = 0; from < chunk.length;) {
      const taken = chunk.subarray(from, from + size - filled);
      part.set(taken, filled);
      filled += taken.length;
      from += taken.length;
      if (filled < size) continue;
      yield part;
      part = new Uint8Array(size);
      filled = 0;
    }
  }
  if (filled > 0) yield part.subarray(0, filled);
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}
