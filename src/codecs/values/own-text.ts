// V8 represents a substring as a pointer into its source, so a stored title could keep a whole page alive. No API tells
// whether a string is such a slice. So a store keeps a copy of each new string.

type Parts = Record<string | number, unknown>;

/** V8 always copies a shorter substring (`SlicedString::kMinLength`). */
const SLICE_LENGTH_MIN = 13;

/** For a shorter text, a look into the cache takes longer than the copy, and sharing saves little memory. */
const CACHED_LENGTH_MIN = 128;

/** The cache is emptied when it has received this many characters, so that it keeps few texts alive. */
const CACHE_LENGTH_MAX = 2 ** 21;

/**
 * Recent copies by `fingerprintOf`, so that rows and events that are given the same long text still share it. The
 * reference is weak, so that no erased text outlives the next full garbage collection.
 */
let cache: WeakRef<Map<number, string>> | undefined;
let cacheLength = 0;

/** Returns an equal string that keeps no larger one alive. */
export function ownText(text: string): string {
  if (text.length < SLICE_LENGTH_MIN) return text;
  return text.length < CACHED_LENGTH_MIN ? copyOf(text) : sharedCopyOf(text);
}

function copyOf(text: string): string {
  const copy = text.charAt(0) + text.slice(1);
  // Reading a character makes V8 copy both parts into one new string, and release them.
  copy.charCodeAt(0);
  return copy;
}

function sharedCopyOf(text: string): string {
  const fingerprint = fingerprintOf(text);
  let copies = cache?.deref();
  const known = copies?.get(fingerprint);
  if (known === text) return known;
  if (copies === undefined || cacheLength > CACHE_LENGTH_MAX) {
    copies?.clear();
    cacheLength = 0;
    // oxlint-disable-next-line no-restricted-globals -- no result depends on whether the cache is still there
    cache = new WeakRef((copies ??= new Map()));
  }
  cacheLength += text.length;
  const copy = copyOf(text);
  copies.set(fingerprint, copy);
  return copy;
}

/** Hashes the length and eight of the characters. */
function fingerprintOf(text: string): number {
  const { length } = text;
  let hash = length;
  for (let i = 1; i <= 8; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(((i * length) >>> 3) - 1)) & 0x3fff_ffff;
  return hash;
}

/**
 * Applies `ownText` to the strings in a new value, in place. It skips the objects that the value shares with `before`.
 *
 * @param before the stored value that it replaces, whose strings it takes where they are equal
 */
export function ownTexts(value: object, before?: unknown): void {
  const old = typeof before === 'object' && before !== null ? (before as Parts) : undefined;
  if (Array.isArray(value)) for (let i = 0; i < value.length; i++) ownPart(value as never, i, value[i], old);
  else for (const name in value) ownPart(value as Parts, name, (value as Parts)[name], old);
}

function ownPart(value: Parts, name: string | number, part: unknown, before: Parts | undefined): void {
  if (typeof part === 'string') {
    if (part.length < SLICE_LENGTH_MIN) return;
    const old = before?.[name];
    value[name] = part === old ? old : ownText(part);
  } else if (typeof part === 'object' && part !== null && !(part instanceof Uint8Array)) {
    const old = before?.[name];
    if (part !== old) ownTexts(part, old);
  }
}
