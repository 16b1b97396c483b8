import { Buffer } from 'node:buffer';

import { decodeKey, encodeKey, equalPlain, type Key } from '../../core/facade.js';
import type { Fields, FieldChange, Shown, ShownChange } from './answers.js';
import type { AnyChange, Row } from './source.js';

/** How much of a value is shown: characters of a text, items of a list or object, and levels. */
interface Limits {
  readonly text: number;
  readonly items: number;
  readonly depth: number;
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
/** The maximum number of fields shown for a row. */
const FIELDS_MAX = 100;
const BYTES_MAX = 32;

/** Cuts a value to a size that can be sent and shown. */
export function shown(value: unknown, limits: Limits): Shown {
  return new Cutter(limits).value(value, 0);
}

/** The fields of a row, or of any object. */
export function shownFields(row: object, limits: Limits): Fields {
  const cutter = new Cutter(limits);
  return entriesOf(row)
    .slice(0, FIELDS_MAX)
    .map(([name, value]) => [cutText(name, NAME_LENGTH), cutter.value(value, 1)]);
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
        return { special: `${cutText(String(value), this.#limits.text)}n` };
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
    if (value instanceof Date) return Number.isNaN(value.getTime()) ? { special: 'invalid date' } : { date: +value };
    if (value instanceof Uint8Array)
      return { bytes: Buffer.from(value.subarray(0, BYTES_MAX)).toString('hex'), length: value.length };
    const items = depth >= this.#limits.depth ? 0 : this.#limits.items;
    if (Array.isArray(value)) {
      const list: Shown[] = [];
      for (const item of value.slice(0, items)) if (this.#left > 0) list.push(this.value(item, depth + 1));
      return { list, length: value.length };
    }
    const entries = entriesOf(value);
    const fields: [string, Shown][] = [];
    for (const [name, item] of entries.slice(0, items))
      if (this.#left > 0) fields.push([cutText(name, NAME_LENGTH), this.value(item, depth + 1)]);
    return { fields, length: entries.length };
  }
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

/** The fields that differ, each with its values. */
export function changedFields(before: Row | undefined, after: Row | undefined): readonly FieldChange[] {
  const cutter = new Cutter(CELL);
  return differentNames(before, after)
    .slice(0, FIELDS_MAX)
    .map((name) => {
      const old = valueOf(before, name);
      const next = valueOf(after, name);
      return {
        name: cutText(name, NAME_LENGTH),
        ...(old !== undefined && { before: cutter.value(old, 1) }),
        ...(next !== undefined && { after: cutter.value(next, 1) }),
      };
    });
}

export function differentNames(before: Row | undefined, after: Row | undefined): readonly string[] {
  const names = new Set([...Object.keys(before ?? {}), ...Object.keys(after ?? {})]);
  return [...names].filter((name) => !equalPlain(valueOf(before, name), valueOf(after, name)));
}

/** Reads an own field of a row, and ignores inherited properties such as `constructor`. */
function valueOf(row: Row | undefined, name: string): unknown {
  return row !== undefined && Object.hasOwn(row, name) ? row[name] : undefined;
}
