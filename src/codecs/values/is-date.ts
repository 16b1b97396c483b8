/** Finds the built-in `Date` if fake timers replaced it with a subclass (vitest's `MockDate`, Sinon's `ClockDate`). */
function baseClassOf(type: DateConstructor): DateConstructor {
  const parent = Object.getPrototypeOf(type) as DateConstructor;
  return 'prototype' in parent ? baseClassOf(parent) : type;
}

export const BuiltInDate = /* @__PURE__ */ baseClassOf(Date);

/** A fast `instanceof Date`. Under the purity guard, the global `Date` changes, so V8 cannot inline the test. */
export function isDate(value: unknown): value is Date {
  return value instanceof BuiltInDate;
}
