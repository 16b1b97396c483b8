import { toBase64Url } from '../../codecs/bytes/base64url.js';
import { toMemoirError, ValueError } from '../../codecs/bytes/value-error.js';
import { isPlainObject, setOwn } from '../../codecs/values/plain-data.js';
import { plainFromJson, plainToJson } from '../../codecs/values/plain-json.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';

// Values travel as in memoir's JSON codec: what JSON lacks is an object with one property, `$date`, `$bigint`, `$bytes`
// or `$number`. If the data have such an object themselves, its name gets one more `$`.

/**
 * Converts plain data to what `JSON.stringify` writes without loss. Parts that need no conversion are not copied.
 * Properties that are undefined count as missing.
 *
 * @throws `RowInvalid` if the value is not plain data
 */
export function toWire(value: unknown): unknown {
  try {
    return convert(value, new TraversalLimits('RowInvalid', 'RowInvalid', Infinity));
  } catch (error) {
    throw toMemoirError(error, 'the value');
  }
}

/** Reads what `toWire` has made, from the result of `JSON.parse`. */
export function readWire(json: unknown): unknown {
  return plainFromJson(json, new TraversalLimits('RowInvalid', 'RowInvalid', Infinity));
}

/** Like `readWire`, for untrusted input. @throws `RowInvalid` with the path of the fault */
export function fromWire(json: unknown): unknown {
  try {
    return readWire(json);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    const fault = new ValueError('RowInvalid', error.message);
    fault.path.push(...(pathOfFault(json, 0) ?? []));
    throw toMemoirError(fault, 'the value');
  }
}

const PATH_MAX = 64;

/** Finds the first text or tagged value that cannot be read. */
function pathOfFault(json: unknown, depth: number): readonly string[] | undefined {
  const entries = typeof json === 'object' && json !== null ? Object.entries(json) : undefined;
  if (entries === undefined || (entries.length === 1 && /^\$(?!\$)/.test(entries[0]![0]))) {
    try {
      plainFromJson(json);
      return undefined;
    } catch {
      return [];
    }
  }
  for (const [name, inner] of depth < PATH_MAX ? entries : []) {
    const rest = pathOfFault(inner, depth + 1);
    if (rest !== undefined) return [name, ...rest];
  }
  return undefined;
}

function convert(value: unknown, limits: TraversalLimits): unknown {
  switch (typeof value) {
    case 'number':
      if (Object.is(value, -0)) return { $number: '-0' };
      return Number.isFinite(value) ? value : { $number: String(value) };
    case 'bigint':
      return { $bigint: String(value) };
    case 'object':
      return value === null ? null : convertObject(value, limits);
    case 'function':
    case 'symbol':
      throw new ValueError('RowInvalid', `has a ${typeof value}, which is not plain data`);
    default:
      return value;
  }
}

function convertObject(value: object, limits: TraversalLimits): unknown {
  if (value instanceof Date) return { $date: value.getTime() };
  if (value instanceof Uint8Array) return { $bytes: toBase64Url(value) };
  limits.enter();
  const result = Array.isArray(value) ? convertItems(value, limits) : convertFields(value, limits);
  limits.leave();
  return result;
}

function convertItems(items: readonly unknown[], limits: TraversalLimits): unknown {
  let copy: unknown[] | undefined;
  for (let i = 0; i < items.length; i++) {
    const item = convert(items[i], limits);
    if (item === items[i]) continue;
    copy ??= [...items];
    copy[i] = item;
  }
  return copy ?? items;
}

function convertFields(value: object, limits: TraversalLimits): unknown {
  if (!isPlainObject(value)) throw new ValueError('RowInvalid', 'has an instance of a class, which is not plain data');
  let copy: Record<string, unknown> | undefined;
  let count = 0;
  let last = '';
  for (const name of Object.keys(value)) {
    if (value[name] === undefined) continue;
    count++;
    last = name;
    const field = convert(value[name], limits);
    if (field === value[name]) continue;
    copy ??= { ...value };
    setOwn(copy, name, field);
  }
  const fields = copy ?? value;
  return count === 1 && last.startsWith('$') ? { [`$${last}`]: fields[last] } : fields;
}

/**
 * A digest of JSON in which the order of properties does not count. It has 16 bits: enough to notice an id that is used
 * for something else, and too few to find out what the input was.
 */
export function digestOf(json: unknown): number {
  const text = plainToJson(json);
  // FNV-1a, folded.
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return (hash ^ (hash >>> 16)) & 0xffff;
}
