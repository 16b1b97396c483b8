import { concatBytes } from '../../codecs/bytes/byte-arrays.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { BlockRef } from './block-chain.js';
import type { BlockStore } from './block-store.js';
import { unlessErased } from './erasure-fence.js';

/** Parts that are read at the same time. */
const READ_AHEAD = 4;

/** Parts of a value that is still incomplete after a day are removed: its writer has failed. */
const ABANDONED_MS = 86_400_000;

/** The name prefixes of descriptions and of parts. */
export const NAMES = 'large/';
export const PARTS = 'parts/';

export interface Description {
  readonly parts: string;
  readonly count: number;
  /** The size of the value. Older releases do not record it. */
  readonly bytes?: number;
  /** The value is only valid while the log has this block. */
  readonly block?: BlockRef | undefined;
}

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * Stores values of any size in a `BlockStore`: parts first, then a small value that names them. So a value is complete
 * or absent.
 */
export class LargeValues {
  readonly #store: BlockStore;
  readonly #erasures: () => number;

  /** @param erasures returns the number of erasures that this process has applied */
  constructor(store: BlockStore, erasures: () => number) {
    this.#store = store;
    this.#erasures = erasures;
  }

  /** @throws (rejects) `LogMoved` if another process has erased values from the log */
  async put(name: string, chunks: Chunks, block?: BlockRef): Promise<void> {
    const erasures = this.#erasures();
    const previous = await this.describe(name);
    const description = encodeDescription({ ...(await this.putParts(chunks, erasures)), block });
    await unlessErased(this.#store, erasures, (to) => to.put(NAMES + name, description));
    if (previous !== undefined) await this.#deleteParts(previous);
  }

  /** Stores a value that erasures do not change. One transaction is enough if it is new and has one part. */
  async putBytes(name: string, bytes: Uint8Array): Promise<void> {
    if (bytes.length > this.#store.bytesMax || (await this.describe(name)) !== undefined)
      return this.put(name, [bytes]);
    const description = { parts: newPartsName(), count: 1, bytes: bytes.length };
    await unlessErased(this.#store, this.#erasures(), async (to) => {
      await to.put(partNames(description)[0]!, bytes);
      await to.put(NAMES + name, encodeDescription(description));
    });
  }

  /** Stores the parts of a value that has no name yet. */
  async putParts(chunks: Chunks, erasures: number): Promise<Description> {
    const parts = newPartsName();
    let count = 0;
    let bytes = 0;
    for await (const part of inParts(chunks, this.#store.bytesMax)) {
      const name = `${parts}/${count++}`;
      bytes += part.length;
      await unlessErased(this.#store, erasures, (to) => to.put(name, part));
    }
    return { parts, count, bytes };
  }

  /** @throws (rejects) `Damaged` */
  async get(name: string): Promise<Uint8Array | undefined> {
    const found = await this.describe(name);
    if (found === undefined) return undefined;
    const names = partNames(found);
    const all: (Uint8Array | undefined)[] = [];
    while (all.length < names.length) {
      const next = names.slice(all.length, all.length + READ_AHEAD);
      all.push(...(await Promise.all(next.map(async (part) => this.#store.get(part)))));
    }
    if (!all.includes(undefined)) return concatBytes(all as readonly Uint8Array[]);
    // The parts are gone if the value was replaced or deleted in the meantime.
    if (!this.#store.isLinearizable || (await this.describe(name))?.parts !== found.parts) return undefined;
    throw new MemoirError('Damaged', `the database has lost a part of ${name}`);
  }

  /** Like `get`, but returns undefined instead of throwing if parts of the value are lost. */
  async getIfIntact(name: string): Promise<Uint8Array | undefined> {
    try {
      return await this.get(name);
    } catch (error) {
      if (error instanceof MemoirError && error.code === 'Damaged') return undefined;
      throw error;
    }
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

  async describe(name: string, from: Pick<BlockStore, 'get'> = this.#store): Promise<Description | undefined> {
    const bytes = await from.get(NAMES + name);
    if (bytes === undefined) return undefined;
    try {
      return JSON.parse(new TextDecoder().decode(bytes)) as Description;
    } catch (cause) {
      throw new MemoirError('Damaged', `the value ${name} is not the description of a large value`, { cause });
    }
  }

  async #deleteParts(description: Description): Promise<void> {
    for (const name of partNames(description)) await this.#store.delete(name);
  }
}

/** A new name prefix for parts. `deleteAbandoned` removes these parts unless a description refers to them. */
export function newPartsName(): string {
  return `${PARTS}${platform.clock()}-${platform.lineage()}`;
}

export function partNames({ parts, count }: Description): readonly string[] {
  return Array.from({ length: count }, (_, part) => `${parts}/${part}`);
}

export function encodeDescription(description: Description): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(description));
}

async function* inParts(chunks: Chunks, size: number): AsyncGenerator<Uint8Array> {
  const pieces: Uint8Array[] = [];
  let filled = 0;
  for await (const chunk of chunks) {
    for (let from = 0; from < chunk.length;) {
      // A copy, because the source may use its buffer again.
      const taken = new Uint8Array(chunk.subarray(from, from + size - filled));
      pieces.push(taken);
      filled += taken.length;
      from += taken.length;
      if (filled < size) continue;
      yield concatBytes(pieces.splice(0));
      filled = 0;
    }
  }
  if (filled > 0) yield concatBytes(pieces);
}
