/** Fake timers may have replaced the global with a subclass (`MockDate` of vitest, `ClockDate` of Sinon). */
function baseClassOf(type: DateConstructor): DateConstructor {
  const parent = Object.getPrototypeOf(type) as DateConstructor;
  return 'prototype' in parent ? baseClassOf(parent) : type;
}

const BuiltInDate = /* @__PURE__ */ baseClassOf(Date);

/** For code that runs for each value: under the purity guard, the global is a proxy, which slows `instanceof`. */
export function isDate(value: unknown): value is Date {
  return value instanceof BuiltInDate;
}
