/**
 * Two hexadecimal digits for each byte.
 *
 * @example
 * ```ts
 * import { toHex } from 'memoir/internal';
 *
 * console.log(toHex(Uint8Array.of(1, 255))); // 01ff
 * ```
 */
export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
