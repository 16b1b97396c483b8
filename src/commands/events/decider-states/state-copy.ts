import { isDate } from '../../../codecs/values/is-date.js';
import { setOwn } from '../../../codecs/values/plain-data.js';
import { isReadOnly } from '../../../codecs/values/read-only-dates.js';
import { fromNode } from '../../../platform/runtime/heap-limits.js';

/** The estimated memory of an object, and of each value in it, in bytes. */
const OBJECT_BYTES = 48;
const VALUE_BYTES = 24;

/** JavaScript itself cannot tell a Proxy from its target. */
const isProxy = /* @__PURE__ */ fromNode((node) => node.getBuiltinModule('node:util').types.isProxy) ?? (() => false);

export interface StateCopy {
  readonly state: unknown;
  /** An estimate of its memory. */
  readonly bytes: number;
}

/**
 * Copies a decider's state so that the decider cannot tell the difference: shared references, cycles, the order of
 * keys, and frozen objects stay as they are. Undefined if the state is too large, or has anything but primitives, plain
 * objects, arrays, Maps, Sets, Dates, bytes and constants.
 *
 * @param twin the result of another fold of the same events. What both have is a constant of the program, which the
 *   decider may compare with `===`, so the copy has it too.
 */
export function copyState(state: unknown, twin: unknown, bytesMax: number): StateCopy | undefined {
  return new StateCopier().run(state, twin, bytesMax);
}

class StateCopier {
  #bytes = 0;
  #bytesMax = 0;
  #isCopyable = true;
  readonly #copies = new Map<object, object>();
  /** The copies that are still empty. A list instead of recursion, since a state can have any depth. */
  readonly #empty: (readonly [original: object, twin: unknown, copy: object])[] = [];

  run(original: unknown, twin: unknown, bytesMax: number): StateCopy | undefined {
    this.#bytesMax = bytesMax;
    const state = this.#copy(original, twin);
    while (this.#isCopyable && this.#bytes <= bytesMax) {
      const next = this.#empty.pop();
      if (next === undefined) return { state, bytes: this.#bytes };
      this.#fill(...next);
    }
    return undefined;
  }

  #copy(value: unknown, twin: unknown): unknown {
    this.#bytes += VALUE_BYTES + (typeof value === 'string' ? value.length : 0);
    if (this.#bytes > this.#bytesMax) this.#isCopyable = false;
    if (value === null || (typeof value !== 'object' && typeof value !== 'function') || value === twin) return value;
    if (isDate(value) && isReadOnly(value)) return value;
    let copy = this.#copies.get(value);
    if (copy !== undefined) return copy;
    copy = this.#create(value);
    if (copy === undefined) this.#isCopyable = false;
    else {
      this.#bytes += OBJECT_BYTES;
      this.#copies.set(value, copy);
      this.#empty.push([value, twin, copy]);
    }
    return copy;
  }

  /** An object of the same class, without items. */
  #create(value: object): object | undefined {
    if (isProxy(value)) return undefined;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (Array.isArray(value)) return prototype === Array.prototype ? [] : undefined;
    if (prototype === Object.prototype) return {};
    if (prototype === null) return Object.create(null) as object;
    if (prototype === Map.prototype) return new Map();
    if (prototype === Set.prototype) return new Set();
    if (prototype === Date.prototype) return new Date(value as Date);
    if (prototype !== Uint8Array.prototype) return undefined;
    // Views of one buffer see each other's writes, and their copies would not.
    const { buffer, length } = value as Uint8Array;
    if (buffer.byteLength !== length || this.#copies.has(buffer)) return undefined;
    this.#copies.set(buffer, buffer);
    this.#bytes += length;
    return new Uint8Array(value as Uint8Array);
  }

  #fill(original: object, twin: unknown, copy: object): void {
    if (copy instanceof Map || copy instanceof Set) this.#fillEntries(original as Collection, twin, copy);
    if (Array.isArray(copy)) this.#fillArray(original as unknown[], Array.isArray(twin) ? twin : [], copy);
    else if (copy instanceof Uint8Array) this.#isCopyable &&= hasOnlyItems(original as Uint8Array);
    else this.#fillFields(original, (twin ?? {}) as Record<string, unknown>, copy as Record<string, unknown>);
    if (Object.isExtensible(original)) return;
    if (Object.isFrozen(original)) Object.freeze(copy);
    else this.#isCopyable = false;
  }

  #fillArray(original: readonly unknown[], twin: readonly unknown[], copy: unknown[]): void {
    for (let i = 0; i < original.length && this.#isCopyable; i++) {
      this.#isCopyable = i in original;
      copy.push(this.#copy(original[i], twin[i]));
    }
    this.#isCopyable &&= hasOnlyItems(original);
  }

  #fillFields(original: object, twin: Record<string, unknown>, copy: Record<string, unknown>): void {
    const isFrozen = !Object.isExtensible(original) && Object.isFrozen(original);
    this.#isCopyable &&= Object.getOwnPropertySymbols(original).length === 0;
    for (const name of Object.getOwnPropertyNames(original)) {
      if (!this.#isCopyable) return;
      const field = Object.getOwnPropertyDescriptor(original, name)!;
      const isOrdinary = isFrozen ? 'value' in field : field.writable === true && field.configurable === true;
      if (!isOrdinary || field.enumerable !== true) this.#isCopyable = false;
      else setOwn(copy, name, this.#copy(field.value, twin[name]));
    }
  }

  #fillEntries(original: Collection, twin: unknown, copy: Collection): void {
    const twins = twin instanceof Map || twin instanceof Set ? twin.entries() : undefined;
    for (const [key, value] of original.entries()) {
      if (!this.#isCopyable) return;
      const other = twins?.next().value;
      if (copy instanceof Set) copy.add(this.#copy(key, other?.[0]));
      else copy.set(this.#copy(key, other?.[0]), this.#copy(value, other?.[1]));
    }
  }
}

type Collection = Map<unknown, unknown> | Set<unknown>;

function hasOnlyItems(list: ArrayLike<unknown>): boolean {
  return Object.values(list).length === list.length && Object.getOwnPropertySymbols(list).length === 0;
}
