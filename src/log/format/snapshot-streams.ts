// The heads of event streams in a snapshot: an Avro map, sorted by name. There can be millions, so neither reading nor
// writing makes a list of the entries.

import { ByteReader } from '../../codecs/bytes/byte-reader.js';

type Head = readonly [stream: string, position: number];

/** The last position of each event stream. */
export type SnapshotStreams = ReadonlyMap<string, number> | EncodedStreams;

/** The encoded last positions (heads) of event streams. Each iteration decodes them again. */
export class EncodedStreams implements Iterable<Head> {
  readonly size: number = 0;
  readonly #bytes: Uint8Array;
  readonly #omitted: ReadonlySet<string>;

  /** Moves the reader past the heads. @param omitted the encoded streams to leave out */
  constructor(from: ByteReader, omitted: ReadonlySet<string> = new Set()) {
    const { at } = from;
    for (const _ of readHeads(from)) this.size++;
    this.size -= omitted.size;
    this.#bytes = from.bytes.subarray(at, from.at);
    this.#omitted = omitted;
  }

  without(isGone: (stream: string) => boolean): EncodedStreams {
    const omitted = new Set(this.#omitted);
    for (const [stream] of this) if (isGone(stream)) omitted.add(stream);
    return new EncodedStreams(new ByteReader(this.#bytes), omitted);
  }

  *[Symbol.iterator](): Generator<Head> {
    for (const head of readHeads(new ByteReader(this.#bytes))) if (!this.#omitted.has(head[0])) yield head;
  }
}

export function noStreams(): EncodedStreams {
  return new EncodedStreams(new ByteReader(Uint8Array.of(0)));
}

function* readHeads(from: ByteReader): Generator<Head> {
  for (let count = from.count(); count > 0; count = from.count())
    for (let i = 0; i < count; i++) yield [from.string(), from.long()];
}

export function* sortedHeads(streams: SnapshotStreams): Generator<Head> {
  if (streams instanceof EncodedStreams) yield* streams;
  else for (const stream of [...streams.keys()].sort()) yield [stream, streams.get(stream)!];
}
