import type { FollowedLog } from 'memoir/log';

/** The offset of the last batch until a time; one below the floor if all are later. It reads a few batches only. */
export async function offsetAtTime(log: FollowedLog, time: number): Promise<number> {
  let low = log.floor;
  let high = log.head + 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    for await (const { body } of log.read(middle, middle)) {
      if (timeOf(body) <= time) low = middle + 1;
      else high = middle;
    }
  }
  return low - 1;
}

/** In every schema, a batch begins with its offset and its time, as Avro longs: see docs/format.md. */
function timeOf(body: Uint8Array): number {
  const start = body.findIndex(isLastByte) + 1;
  const bytes = body.subarray(start, start + body.subarray(start).findIndex(isLastByte) + 1);
  const zigzag = bytes.reduceRight((value, byte) => value * 128n + BigInt(byte % 128), 0n);
  return Number(zigzag % 2n === 0n ? zigzag / 2n : -(zigzag + 1n) / 2n);
}

function isLastByte(byte: number): boolean {
  return byte < 128;
}
