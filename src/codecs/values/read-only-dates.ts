// `Object.freeze` does not protect the time of a Date. So a read-only Date has a prototype whose setters throw. That
// prototype inherits `constructor`: libraries that call it make ordinary Dates, and the purity guard covers it. A proxy
// would break `structuredClone`, and setters on each Date would cost time and memory.

import { BuiltInDate, isDate } from './is-date.js';

/** Marks the read-only prototypes. The symbol is global, so that two copies of memoir recognise each other's Dates. */
const READ_ONLY = /* @__PURE__ */ Symbol.for('memoir.readOnlyDate');

/** The read-only prototype for each ordinary one. There can be several, because fake timers subclass `Date`. */
const prototypes = /* @__PURE__ */ new WeakMap<object, object>();

/** The class of read-only Dates, unless timers are faked. */
const ReadOnlyDate = /* @__PURE__ */ createClass(BuiltInDate);

export function isReadOnly(date: Date): boolean {
  return READ_ONLY in date;
}

/** Makes the Dates in plain data read-only, in place. The data must belong to the store, not to a caller. */
export function lockDates(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) for (let i = 0; i < value.length; i++) lockDates(value[i]);
  else if (isDate(value)) lockDate(value);
  else if (!(value instanceof Uint8Array)) {
    const fields = value as Readonly<Record<string, unknown>>;
    for (const name in fields) if (typeof fields[name] === 'object') lockDates(fields[name]);
  }
}

export function lockDate(date: Date): void {
  if (isReadOnly(date)) return;
  const ordinary = Object.getPrototypeOf(date) as object;
  Object.setPrototypeOf(date, prototypes.get(ordinary) ?? refuseSetters(Object.create(ordinary) as object));
}

/** Returns a Date through which the given one cannot be modified: itself if it is read-only, and otherwise a copy. */
export function shareDate(date: Date): Date {
  return isReadOnly(date) ? date : new Date(date);
}

/** Makes a read-only copy, in about half the time of a copy and `lockDate` (measured on Node 24). */
export function readOnlyCopy(date: Date): Date {
  if (Date.prototype === BuiltInDate.prototype) return new ReadOnlyDate(date);
  const fake = new Date(date);
  lockDate(fake);
  return fake;
}

function createClass(Base: typeof BuiltInDate): new (date: Date) => Date {
  class StoredDate extends Base {}
  Reflect.deleteProperty(StoredDate.prototype, 'constructor');
  refuseSetters(StoredDate.prototype);
  return StoredDate;
}

/** Turns an empty object into the read-only prototype for the one from which it inherits. */
function refuseSetters(prototype: object): object {
  Object.defineProperty(prototype, READ_ONLY, { value: true });
  for (const name of Object.getOwnPropertyNames(BuiltInDate.prototype))
    if (name.startsWith('set')) Object.defineProperty(prototype, name, { value: () => refuse(name) });
  prototypes.set(Object.getPrototypeOf(prototype) as object, prototype);
  return prototype;
}

/** Throws a `TypeError`, as an assignment to a frozen row does. */
function refuse(setter: string): never {
  throw new TypeError(`cannot call ${setter} on a stored Date, which is read-only: modify a copy, \`new Date(date)\``);
}
