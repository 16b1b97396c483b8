// The frames between Node and raftd, as raftd/raft-bridge.md specifies them. All numbers are big-endian.

export const Kind = {
  apply: 1,
  snapshot: 2,
  restore: 3,
  release: 4,
  respond: 5,
  leader: 6,
  ping: 7,
  read: 8,
  renewTls: 9,
  recover: 15,
  start: 16,
  propose: 17,
  barrier: 18,
  status: 19,
  compact: 20,
  transfer: 22,
  request: 23,
  remove: 24,
  proposeInOrder: 29,
  transferTo: 30,
  reply: 32,
  error: 33,
} as const;

export interface Frame {
  readonly kind: number;
  readonly id: number;
  readonly data: Buffer;
}

const LENGTH_BYTES = 4;
const KIND_AT = 4;
const ID_AT = 5;
const HEADER_BYTES = 13;
const EMPTY_HEADER = new Uint8Array(HEADER_BYTES);

export function frameOf(kind: number, id: number, parts: readonly Uint8Array[]): Buffer {
  const frame = Buffer.concat([EMPTY_HEADER, ...parts]);
  frame.writeUInt32BE(frame.length - LENGTH_BYTES);
  frame[KIND_AT] = kind;
  writeLong(frame, ID_AT, id);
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
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    let at = 0;
    for (;;) {
      this.#bytes = bytes.length - at;
      this.#bytesNeeded = LENGTH_BYTES + (this.#bytes < LENGTH_BYTES ? 0 : bytes.readUInt32BE(at));
      if (this.#bytes < this.#bytesNeeded) break;
      const data = bytes.subarray(at + HEADER_BYTES, at + this.#bytesNeeded);
      frames.push({ kind: bytes[at + KIND_AT]!, id: longAt(bytes, at + ID_AT), data });
      at += this.#bytesNeeded;
    }
    this.#chunks = this.#bytes === 0 ? [] : [bytes.subarray(at)];
    return frames;
  }
}

/** Encodes a number in eight bytes. */
export function long(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  writeLong(bytes, 0, value);
  return bytes;
}

function writeLong(bytes: Buffer, at: number, value: number): void {
  bytes.writeUInt32BE(Math.floor(value / 2 ** 32), at);
  bytes.writeUInt32BE(value >>> 0, at + 4);
}

export function longAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * 2 ** 32 + bytes.readUInt32BE(at + 4);
}
