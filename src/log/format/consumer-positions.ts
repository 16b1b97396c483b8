import { crc32c } from '../../codecs/bytes/crc32c.js';
import type { ConsumerPosition } from '../byte-log.js';

/** One line of JSON, and its checksum on the next line. An infinite limit is stored as null. */
export function encodePositions(positions: readonly ConsumerPosition[]): Uint8Array {
  const text = JSON.stringify(positions);
  return new TextEncoder().encode(`${text}\n${crc32c(new TextEncoder().encode(text))}\n`);
}

/** Undefined if the bytes are damaged. */
export function decodePositions(bytes: Uint8Array): readonly ConsumerPosition[] | undefined {
  const [text = '', crc] = new TextDecoder().decode(bytes).split('\n');
  if (String(crc32c(new TextEncoder().encode(text))) !== crc) return undefined;
  const positions = JSON.parse(text) as readonly ConsumerPosition[];
  const limit = (value: number | null): number => value ?? Infinity;
  return positions.map((one) => ({ ...one, maxBytes: limit(one.maxBytes), maxAgeMs: limit(one.maxAgeMs) }));
}
