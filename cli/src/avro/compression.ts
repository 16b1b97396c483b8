import zlib from 'node:zlib';

import { snappyCompressor, snappyUncompressor } from 'hysnappy';

// The compression of blocks (Avro 1.12, "Required Codecs" and "Optional Codecs").

export interface Compression {
  readonly compress: (data: Uint8Array) => Uint8Array;
  /** Throws if the block is damaged. */
  readonly decompress: (block: Buffer) => Uint8Array;
}

/** Limits the memory that a damaged length can claim. Most writers make blocks of 16 to 64 kB. */
export const BLOCK_BYTES_MAX = 2 ** 29;

const CRC_BYTES = 4;

/** Creates each compression, by its name in `avro.codec`. */
export const COMPRESSIONS: ReadonlyMap<string, () => Compression> = new Map([
  ['null', uncompressed],
  ['deflate', deflate],
  ['snappy', snappy],
]);

function uncompressed(): Compression {
  return { compress: (data) => data, decompress: (block) => block };
}

function deflate(): Compression {
  return {
    compress: (data) => zlib.deflateRawSync(data),
    decompress: (block) => zlib.inflateRawSync(block, { maxOutputLength: BLOCK_BYTES_MAX }),
  };
}

/** A block ends with the big-endian CRC-32 of its uncompressed data. */
function snappy(): Compression {
  const compress = snappyCompressor();
  const uncompress = snappyUncompressor();
  return {
    compress(data) {
      const crc = Buffer.alloc(CRC_BYTES);
      crc.writeUInt32BE(zlib.crc32(data));
      return Buffer.concat([compress(data), crc]);
    },
    decompress(block) {
      const compressed = block.subarray(0, -CRC_BYTES);
      const data = uncompress(compressed, uncompressedLength(compressed));
      if (zlib.crc32(data) !== block.readUInt32BE(compressed.length)) throw new Error('its checksum does not match');
      return data;
    },
  };
}

/** Snappy data begin with this length, as a varint of up to five bytes (format_description.txt, "Preamble"). */
function uncompressedLength(compressed: Uint8Array): number {
  let length = 0;
  for (const [i, byte] of compressed.subarray(0, 5).entries()) {
    length += (byte & 0x7f) * 128 ** i;
    if (byte < 0x80 && length <= BLOCK_BYTES_MAX) return length;
  }
  throw new Error('its uncompressed length is invalid');
}
