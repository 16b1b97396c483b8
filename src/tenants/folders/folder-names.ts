import { isStoreName } from '../store-names.js';

/** Windows reserves these ("Naming Files, Paths, and Namespaces" in its documentation). */
const DEVICE = /^(?:con|prn|aux|nul|com\d|lpt\d)$/;

/**
 * The file name for a store. Everything but lowercase ASCII letters, digits, `-` and `_` is percent-encoded, so that
 * names stay distinct where the file system ignores case or normalizes Unicode.
 */
export function toFileName(name: string): string {
  const escaped = DEVICE.test(name) ? /^./ : /[^a-z\d_-]/gu;
  return name.replace(escaped, (character) => Buffer.from(character).toString('hex').replaceAll(/../g, '%$&'));
}

/** Undefined for a file that is not ours, such as `.DS_Store`. */
export function fromFileName(fileName: string): string | undefined {
  try {
    const name = decodeURIComponent(fileName);
    return isStoreName(name) && toFileName(name) === fileName ? name : undefined;
  } catch {
    return undefined;
  }
}
