import { Buffer } from 'node:buffer';

import { decodeKey, encodeKey, equalPlain, type Key } from '../../core/facade.js';
import type { Fields, FieldChange, Shown, ShownChange } from './answers.js';
import type { AnyChange, Row } from './source.js';

/** How much of a value is shown: characters of a text, items of a list or object, and levels. */
interface Limits {
  readonly text: number;
  readonly items: number;
  readonly depth: number;
  /** Shows times in UTC, and not in the zone of the browser. */
  readonly inUtc?: true;
}

/** The limits for a cell of a table. */
export const CELL: Limits = { text: 120, items: 12, depth: 3 };
/** The limits for a row or value that is shown by itself. */
export const DETAIL: Limits = { text: 2000, items: 100, depth: 8 };

/** The maximum number of values in one result, including nested ones. */
const VALUES_MAX = 2000;
/** The maximum total length of the strings in one result. */
const LENGTH_MAX = 100_000;
const NAME_LENGTH = 200;
/** The maximum number of differences shown for a change of a row. */
const DIFFERENCES_MAX = 100;
const BYTES_MAX = 32;
/** How many equal characters or bytes are shown before a difference. */
const CONTEXT = 16;

/** Cuts a value to a size that can be sent and shown. */
export function shown(value: unknown, limits: Limits): Shown {
  return new Cutter(limits).value(value, 0);
}

/** The fields of a row, or of any object. */
export function shownFields(row: object, limits: Limits): Fields {
  const cutter = new Cutter(limits);
  return entriesOf(row).map(([name, value]) => [shortened(name, NAME_LENGTH), cutter.value(value, 1)]);
}

/** The fields that an object has; one that is undefined is absent. */
export function entriesOf(value: object): readonly (readonly [string, unknown])[] {
  return Object.entries(value).filter(([, item]) => item !== undefined);
}

class Cutter {
  readonly #limits: Limits;
  #left = VALUES_MAX;
  #lengthLeft = LENGTH_MAX;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  value(value: unknown, depth: number): Shown {
    this.#left--;
    switch (typeof value) {
      case 'string':
        return this.#text(value);
      case 'boolean':
        return value;
      case 'number':
        return Number.isFinite(value) && !Object.is(value, -0)
          ? value
          : { special: Object.is(value, -0) ? '-0' : String(value) };
      case 'bigint':
        return { special: `${shortened(String(value), this.#limits.text)}n` };
      case 'object':
        return value === null ? null : this.#object(value, depth);
      default:
        return { special: typeof value };
    }
  }

  #text(text: string): Shown {
    const cut = cutText(text, Math.min(this.#limits.text, this.#lengthLeft));
    this.#lengthLeft -= cut.length;
    return cut.length === text.length ? text : { text: cut, length: text.length };
  }

  #object(value: object, depth: number): Shown {
    if (value instanceof Date) {
      if (Number.isNaN(value.getTime())) return { special: 'invalid date' };
      return this.#limits.inUtc ? { special: value.toISOString() } : { date: +value };
    }
    if (value instanceof Uint8Array) return partOf(value, 0);
    const items = depth >= this.#limits.depth ? 0 : this.#limits.items;
    if (isIterable(value)) {
      const all: readonly unknown[] = Array.isArray(value) ? value : [...value];
      const list: Shown[] = [];
      for (const item of all.slice(0, items)) if (this.#left > 0) list.push(this.value(item, depth + 1));
      return { list, length: all.length };
    }
    const entries = entriesOf(value);
    const fields: [string, Shown][] = [];
    for (const [name, item] of entries.slice(0, items))
      if (this.#left > 0) fields.push([shortened(name, NAME_LENGTH), this.value(item, depth + 1)]);
    return { fields, length: entries.length };
  }
}

export function isIterable(value: unknown): value is Iterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.iterator in value && !(value instanceof Uint8Array);
}

/** As much of a text or of bytes as fits into a cell. */
function partOf(value: string | Uint8Array, from: number): Shown {
  const place = { length: value.length, ...(from > 0 && { from }) };
  if (typeof value === 'string') return { text: cutText(value.slice(from), CELL.text), ...place };
  return { bytes: Buffer.from(value.subarray(from, from + BYTES_MAX)).toString('hex'), ...place };
}

/** A whole value as JSON-like text, with support for what JSON lacks. */
export function textOf(value: unknown): string {
  const plain = toPlain(value);
  return typeof plain === 'string' ? plain : JSON.stringify(plain, undefined, 2);
}

function toPlain(value: unknown): unknown {
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (isIterable(value)) return Array.from(value, toPlain);
  return hasMembers(value) ? Object.fromEntries(entriesOf(value).map(([name, item]) => [name, toPlain(item)])) : value;
}

/** A text that ends in an ellipsis if it was too long. */
export function shortened(text: string, length: number): string {
  return text.length > length ? `${cutText(text, length)}…` : text;
}

/** Truncates a string without splitting a surrogate pair. */
export function cutText(text: string, length: number): string {
  const cut = text.slice(0, length);
  return length < text.length && /[\ud800-\udbff]$/.test(cut) ? cut.slice(0, -1) : cut;
}

/** The parts of a primary key, which is a single value or a list. */
export function keyParts(key: unknown): Key {
  return (Array.isArray(key) ? key : [key]) as Key;
}

export function keyToText(key: unknown): string {
  return Buffer.from(encodeKey(keyParts(key))).toString('base64url');
}

/** @throws `TokenInvalid` */
export function keyFromText(text: string): Key {
  return decodeKey(new Uint8Array(Buffer.from(text, 'base64url')));
}

export function shownKey(key: unknown): readonly Shown[] {
  return keyParts(key).map((part) => shown(part, CELL));
}

export function shownChange({ table, key, kind, before, after }: AnyChange): ShownChange {
  return { table, key: keyToText(key), keyParts: shownKey(key), kind, fields: changedFields(before, after) };
}

/** The innermost paths at which two rows differ, each with its values. */
export function changedFields(before: Row | undefined, after: Row | undefined): readonly FieldChange[] {
  const cutter = new Cutter(CELL);
  const all = [...differences(before, after)];
  return all.slice(0, DIFFERENCES_MAX).map(([path, old, next], i) => {
    const from = startOfDifference(old, next);
    const show = (value: unknown) => (from === undefined ? cutter.value(value, 1) : partOf(value as string, from));
    return {
      name: shortened(path, DETAIL.text),
      ...(old !== undefined && { before: show(old) }),
      ...(next !== undefined && { after: show(next) }),
      ...(from !== undefined && differsLater(old as string, next as string, from) && { differsLater: true }),
      ...(i === DIFFERENCES_MAX - 1 && all.length > DIFFERENCES_MAX && { more: all.length - DIFFERENCES_MAX }),
    };
  });
}

type Difference = readonly [path: string, before: unknown, after: unknown];

export function* differences(before: Row | undefined, after: Row | undefined, prefix = ''): Iterable<Difference> {
  for (const name of differentNames(before, after)) {
    const old = valueOf(before, name);
    const next = valueOf(after, name);
    const isNested = hasMembers(old) && hasMembers(next) && Array.isArray(old) === Array.isArray(next);
    if (isNested) yield* differences(old, next, `${prefix}${name}.`);
    else yield [prefix + name, old, next];
  }
}

function hasMembers(value: unknown): value is Row {
  return typeof value === 'object' && value !== null && !(value instanceof Date || value instanceof Uint8Array);
}

/** Where to begin with two long texts, or two byte arrays, so that their difference shows. Otherwise undefined. */
function startOfDifference(a: unknown, b: unknown): number | undefined {
  const areTexts = typeof a === 'string' && typeof b === 'string' && Math.max(a.length, b.length) > CELL.text;
  if (!areTexts && !(a instanceof Uint8Array && b instanceof Uint8Array)) return undefined;
  let same = 0;
  while (a[same] === b[same]) same++;
  const from = Math.max(0, same - CONTEXT);
  return areTexts ? cutText(a, from).length : from;
}

/** True if two texts, or two byte arrays, also differ after the parts that begin at `from`. */
function differsLater(a: string | Uint8Array, b: string | Uint8Array, from: number): boolean {
  const rest = Math.max(a.length, b.length) - from - (typeof a === 'string' ? CELL.text : BYTES_MAX);
  // Compare from the end, since an insertion shifts everything after it.
  for (let i = 1; i <= rest; i++) if (a.at(-i) !== b.at(-i)) return true;
  return false;
}

export function differentNames(before: Row | undefined, after: Row | undefined): readonly string[] {
  const names = new Set([...Object.keys(before ?? {}), ...Object.keys(after ?? {})]);
  return [...names].filter((name) => !equalPlain(valueOf(before, name), valueOf(after, name)));
}

/** Reads an own field of a row, and ignores inherited properties such as `constructor`. */
function valueOf(row: Row | undefined, name: string): unknown {
  return row !== undefined && Object.hasOwn(row, name) ? row[name] : undefined;
}
