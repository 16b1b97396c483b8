import type { Readable, Writable } from 'node:stream';

import type { ConsensusListener } from '../node/consensus.js';
import type { Entry } from '../types.js';
import { Kind, long, longAt } from './frames.js';
import { Link } from './link.js';

const CHUNK_BYTES = 1 << 20;
const ENTRY_HEADER_BYTES = 20;

/** Bytes that raftd reads in chunks. */
interface Offer {
  readonly chunks: AsyncIterator<Uint8Array, void>;
  readonly release: () => void;
}

/** Passes the requests of raftd to a listener. */
export class Bridge {
  readonly link: Link;
  readonly #listener: ConsensusListener;
  readonly #offers = new Map<number, Offer>();
  #nextHandle = 1;
  #failure: { readonly error: unknown } | undefined;

  constructor(input: Readable, output: Writable, listener: ConsensusListener) {
    this.#listener = listener;
    this.link = new Link(input, output, (kind, data) => this.#respond(kind, data));
    input.on('close', () => {
      for (const handle of this.#offers.keys()) this.#release(handle);
    });
  }

  /** Throws the error of an `apply` or a `restore` that has failed. The listener lacks entries from then on. */
  checkState(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #respond(kind: number, data: Buffer): Promise<Uint8Array | void> {
    const listener = this.#listener;
    switch (kind) {
      case Kind.apply:
        return this.#deliver(() => listener.apply(entriesIn(data)));
      case Kind.restore:
        return this.#deliver(() => listener.restore(this.#readSnapshot()));
      case Kind.snapshot:
        return this.#capture();
      case Kind.read:
        return (await this.#offers.get(longAt(data, 0))!.chunks.next()).value;
      case Kind.release:
        return this.#release(longAt(data, 0));
      case Kind.respond:
        return listener.respond(data);
      case Kind.leader:
        return listener.onLeader(data.toString() || undefined);
      case Kind.ping:
        return undefined;
    }
  }

  /** Calls the listener unless it has failed. raftd keeps voting and storing entries for the next start. */
  async #deliver(call: () => Promise<void>): Promise<void> {
    if (this.#failure !== undefined) return;
    try {
      await call();
    } catch (error) {
      this.#failure = { error };
      if (this.link.isOpen) this.#listener.onFailure(error);
    }
  }

  async *#readSnapshot(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = await this.link.ask(Kind.read);
      if (chunk.length === 0) return;
      yield chunk;
    }
  }

  async #capture(): Promise<Uint8Array> {
    this.checkState();
    const snapshot = await this.#listener.snapshot();
    const handle = this.#nextHandle++;
    this.#offers.set(handle, { chunks: chunksOf(snapshot.persist()), release: () => snapshot.release() });
    if (!this.link.isOpen) this.#release(handle);
    return long(handle);
  }

  #release(handle: number): void {
    const offer = this.#offers.get(handle);
    this.#offers.delete(handle);
    offer?.chunks.return?.().catch(() => undefined);
    offer?.release();
  }
}

/** Yields no empty chunk, because raftd would read it as the end of the data. */
async function* chunksOf(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  for await (const piece of source)
    for (let at = 0; at < piece.length; at += CHUNK_BYTES) yield piece.subarray(at, at + CHUNK_BYTES);
}

function entriesIn(data: Buffer): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0; at < data.length;) {
    const start = at + ENTRY_HEADER_BYTES;
    const end = start + data.readUInt32BE(start - 4);
    entries.push({ index: longAt(data, at), term: longAt(data, at + 8), data: data.subarray(start, end) });
    at = end;
  }
  return entries;
}
