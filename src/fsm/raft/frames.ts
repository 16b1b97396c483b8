// The frames between Node and raftd, as docs/internals/raft-bridge.md specifies them. All numbers are big-endian.

export const Kind = {
  apply: 1,
  snapshot: 2,
  restore: 3,
  release: 4,
  respond: 5,
  leader: 6,
  ping: 7,
  read: 8,
  start: 16,
  propose: 17,
  barrier: 18,
  status: 19,
  compact: 20,
  replace: 21,
  transfer: 22,
  request: 23,
  remove: 24,
  proposeInOrder: 29,
  reply: 32,
  error: 33,
} as const;

export interface Frame {
  readonly kind: number;
  readonly id: number;
  readonly data: Buffer;
}

const LENGTH_BYTES = 4;
const HEADER_BYTES = 13;

export function frameOf(kind: number, id: number, parts: readonly Uint8Array[]): Buffer {
  const frame = Buffer.concat([Buffer.of(0, 0, 0, 0, kind), long(id), ...parts]);
  frame.writeUInt32BE(frame.length - LENGTH_BYTES);
  return frame;
}

/** Splits chunks of any size into frames. The chunks of a frame are joined once, when it is complete. */
export class FrameReader {
  #chunks: Buffer[] = [];
  #bytes = 0;
  #bytesNeeded = LENGTH_BYTES;

  /** Adds a chunk, and returns the complete frames. */
  take(chunk: Buffer): Frame[] {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#bytesNeeded) return [];
    const frames: Frame[] = [];
    let rest = Buffer.concat(this.#chunks);
    for (;;) {
      const end = LENGTH_BYTES + (rest.length < LENGTH_BYTES ? 0 : rest.readUInt32BE());
      this.#bytesNeeded = end;
      if (rest.length < end) break;
      const data = rest.subarray(HEADER_BYTES, end);
      frames.push({ kind: rest[LENGTH_BYTES]!, id: longAt(rest, LENGTH_BYTES + 1), data });
      rest = rest.subarray(end);
    }
    this.#chunks = [rest];
    this.#bytes = rest.length;
    return frames;
  }
}

/** Encodes a number in eight bytes. */
export function long(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}

export function longAt(bytes: Buffer, at: number): number {
  return Number(bytes.readBigUInt64BE(at));
}
