// A custom codec, such as `nonEmptyArray(Shipment)`, hides the codecs within it. The keys that they require are found
// by calling its `is` on a proxy, because io-ts tests each of them with `hasOwnProperty`.

import type { Codec } from './codec.js';
import { isPlainObject } from './plain-data.js';

type Data = Readonly<Record<string, unknown>>;

/** The names to add, by the form of the object that lacks them. */
type Missing = Map<string, Set<string>>;

/** Returns a copy with the undefined keys that a custom codec requires, or the value itself if no key would help. */
export function withProbedKeys(codec: Codec, value: unknown): unknown {
  if (!hasParts(value) || accepts(codec, value)) return value;
  const missing: Missing = new Map();
  if (!accepts(codec, withEveryKey(value, missing))) return value;
  // The members of a union that do not match have asked for keys, too.
  for (const names of missing.values()) {
    for (const name of Array.from(names)) {
      names.delete(name);
      if (!accepts(codec, withKeys(value, missing))) names.add(name);
    }
  }
  return withKeys(value, missing);
}

/** A stored value can be older than its codec, whose `is` may then throw. */
function accepts(codec: Codec, value: unknown): boolean {
  try {
    return codec.is(value);
  } catch {
    return false;
  }
}

/** A copy whose objects claim to have every key, and note those that they lack. */
function withEveryKey(value: unknown, missing: Missing): unknown {
  return mapObjects(
    value,
    (object) =>
      new Proxy(object, {
        getOwnPropertyDescriptor(_, name) {
          if (typeof name === 'symbol' || name in object) return Reflect.getOwnPropertyDescriptor(object, name);
          missing.getOrInsertComputed(formOf(object), () => new Set()).add(name);
          return { value: undefined, configurable: true };
        },
      }),
  );
}

function withKeys(value: unknown, missing: Missing): unknown {
  return mapObjects(value, (object) => {
    const names = [...(missing.get(formOf(object)) ?? [])];
    return { ...object, ...Object.fromEntries(names.map((name) => [name, undefined])) };
  });
}

/** Objects with the same keys are treated alike, so that the number of probes does not grow with a list. */
function formOf(object: Data): string {
  return JSON.stringify(Object.keys(object));
}

/** Copies plain data, and passes the copy of each object through `change`. */
function mapObjects(value: unknown, change: (object: Data) => unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => mapObjects(item, change));
  if (!isPlainObject(value)) return value;
  return change(Object.fromEntries(Object.entries(value).map(([name, item]) => [name, mapObjects(item, change)])));
}

function hasParts(value: unknown): boolean {
  return Array.isArray(value) || isPlainObject(value);
}
