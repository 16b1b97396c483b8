/** The longest text to decode in a loop. Beyond this, `TextDecoder` is faster despite its call overhead. */
export const ASCII_MAX = 40;

/** A reusable argument array for each length, from which `String.fromCharCode` builds a flat string. */
const codes = Array.from({ length: ASCII_MAX + 1 }, (_, length) => Array.from({ length }, () => 0));

/** Decodes up to `ASCII_MAX` bytes; undefined if they are not ASCII. */
export function readAscii(bytes: Uint8Array, at: number, length: number): string | undefined {
  const units = codes[length]!;
  let all = 0;
  for (let i = 0; i < length; i++) {
    const unit = bytes[at + i]!;
    all |= unit;
    units[i] = unit;
  }
  return all < 0x80 ? String.fromCharCode.apply(undefined, units) : undefined;
}
