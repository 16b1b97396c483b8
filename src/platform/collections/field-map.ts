/** The part of `WeakMap` that `fieldMap` implements. */
export interface FieldMap<K extends object, V> {
  get(key: K): V | undefined;
  set(key: K, value: V): void;
}

/** A subclass adds its fields to the object that this constructor returns (ECMAScript, InitializeInstanceElements). */
// oxlint-disable-next-line typescript/no-extraneous-class -- it exists to be extended
class ExistingObject {
  constructor(object: object) {
    return object;
  }
}

/**
 * Creates a weak map that stores each value in a private field of its key, which comparisons and copies do not see.
 * A `WeakMap` with a million entries stalls V8 for a second when it grows or is collected, and fields do not.
 */
export function fieldMap<K extends object, V>(): FieldMap<K, V> {
  // Engines may refuse to add a private field to non-extensible keys (TC39, proposal-nonextensible-applies-to-private).
  const nonExtensible = new WeakMap<K, V>();

  return class KeyWithValue extends ExistingObject {
    #value: V | undefined;

    static get(key: K): V | undefined {
      return #value in key ? key.#value : nonExtensible.get(key);
    }

    static set(key: K, value: V): void {
      if (#value in key) key.#value = value;
      else if (Object.isExtensible(key)) new KeyWithValue(key).#value = value;
      else nonExtensible.set(key, value);
    }
  };
}
