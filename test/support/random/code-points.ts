import * as fc from 'fast-check';

/**
 * Any character, as a unit of `fc.string`. For its own unit `binary`, fast-check makes a table of all characters, which
 * takes a second.
 */
export const codePoint = fc.nat(0x10ffff - 0x800).map((n) => String.fromCodePoint(n < 0xd800 ? n : n + 0x800));
