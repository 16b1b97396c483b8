import { generate } from '../../platform/runtime/generated-code.js';

/** The longest text to decode in a loop. Beyond this, `TextDecoder` is faster despite its call overhead. */
export const ASCII_MAX = 40;

/** A reusable argument array for each length, from which `String.fromCharCode` builds a flat string. */
const codes = Array.from({ length: ASCII_MAX + 1 }, (_, length) => Array.from({ length }, () => 0));

/** By length: a function that works like `readAscii`. */
const readers: (typeof readAscii | undefined)[] = codes.map(() => undefined);

/** Decodes up to `ASCII_MAX` bytes; undefined if they are not ASCII. */
export function readAscii(bytes: Uint8Array, at: number, length: number): string | undefined {
  return (readers[length] ??= asciiReader(length))(bytes, at, length);
}

/** Generates a function that passes each byte as an argument, which is faster than `apply` with a list. */
function asciiReader(length: number): typeof readAscii {
  const names = Array.from({ length }, (_, i) => `b${i}`);
  const code = `(bytes, at) => {
    ${names.map((name, i) => `const ${name} = bytes[at + ${i}];`).join(' ')}
    return (${[0, ...names].join(' | ')}) < 0x80 ? fromCharCode(${names.join(', ')}) : undefined;
  }`;
  return generate<typeof readAscii>(code, { fromCharCode: String.fromCharCode }) ?? readInLoop;
}

function readInLoop(bytes: Uint8Array, at: number, length: number): string | undefined {
  const units = codes[length]!;
  let all = 0;
  for (let i = 0; i < length; i++) {
    const unit = bytes[at + i]!;
    all |= unit;
    units[i] = unit;
  }
  return all < 0x80 ? String.fromCharCode.apply(undefined, units) : undefined;
}
