import { show, showOutline, type MemoirError } from '../../platform/errors.js';
import { compareKeys, indexError, toKey, type Key, type KeyPart, type IndexName } from '../keys/key.js';
import { lowerCase } from '../values/lower-case.js';
import { getOwn } from '../values/plain-data.js';
import { withOwnBytes } from '../values/stored-bytes.js';

/** How an index derives keys from a row: the property that defines it in {@link IndexSpec}, or `primaryKey`. */
export type IndexKind = 'primaryKey' | 'on' | 'each' | 'keys' | 'entries' | 'by';

export type Row = Readonly<Record<string, unknown>>;

/** A compiled index. Its keys have `width` parts, or 0 if a callback computes keys, whose length it determines. */
export interface IndexDefinition {
  readonly name: string;
  readonly kind: IndexKind;
  /** The fields in the definition; empty if a callback computes the keys. */
  readonly named: readonly string[];
  /** True if `where` excludes some rows. */
  readonly partial: boolean;
  readonly unique: boolean;
  /** The index's `by` and `where` functions, if it has any. */
  readonly callbacks?: readonly unknown[];
  /** The fields that form the key, if entries can refer to the row instead of storing a key; else undefined. */
  readonly fields: readonly string[] | undefined;
  /** True if a row may have several keys. */
  readonly multi: boolean;
  readonly width: number;
  /** True if rows without a value are left out of the index. */
  readonly sparse: boolean;
  /** True if rows with a null are left out, too. */
  readonly skipsNull?: boolean;
  /** True if the strings in its keys are in lower case. */
  readonly lower: boolean;
  /** Normalises a key part of a query as stored parts are, e.g. by lower-casing. */
  readonly fold: (part: KeyPart) => KeyPart;
  /** Returns the row's distinct keys. Throws `MissingValue` or `KeyInvalid`; `index` is for error messages. */
  readonly keysOf: (row: Row, index: IndexName) => readonly Key[];
}

export interface CheckedIndexSpec {
  readonly kind: Exclude<IndexKind, 'primaryKey'>;
  readonly fields: readonly string[];
  readonly by: ((row: Row) => readonly unknown[] | undefined) | undefined;
  /** True if the fields' values are immutable. */
  readonly immutable: boolean;
  readonly unique: boolean;
  readonly sparse: boolean | 'null';
  readonly lower: boolean;
  readonly where: ((row: Row) => boolean) | undefined;
}

const identity = (part: KeyPart): KeyPart => part;
const lower = (part: KeyPart): KeyPart => (typeof part === 'string' ? lowerCase(part) : part);

export function compileIndex(name: string, spec: CheckedIndexSpec): IndexDefinition {
  const fold = spec.lower ? lower : identity;
  const candidates = candidatesOf(spec);
  const { where: included, sparse } = spec;
  const width = { on: spec.fields.length, each: 1, keys: 1, entries: 2, by: 0 }[spec.kind];
  const keysOf = (row: Row, index: IndexName): readonly Key[] => {
    if (included !== undefined && !included(withOwnBytes(row))) return [];
    const keys: Key[] = [];
    for (const parts of candidates(row)) {
      if (parts === undefined || (Array.isArray(parts) && parts.includes(undefined))) {
        if (sparse === false) throw missing(index, spec);
      } else if (!Array.isArray(parts) || parts.length === 0) {
        const message = `\`by\` must return a list of key parts or undefined, got ${showOutline(parts)}`;
        throw indexError('KeyInvalid', index, message);
      } else if (sparse !== 'null' || !parts.includes(null)) {
        keys.push(toKey(parts, index).map(fold));
      }
    }
    return keys.length > 1 ? distinctKeys(keys) : keys;
  };
  // Entries can refer to the row only if its values are immutable, unlike Dates, and no field has an inherited name.
  const immutable = spec.immutable && !spec.fields.some((field) => field in Object.prototype);
  const direct = immutable && spec.kind === 'on' && included === undefined && !spec.lower && sparse !== 'null';
  return {
    name,
    kind: spec.kind,
    named: spec.fields,
    partial: included !== undefined,
    unique: spec.unique,
    callbacks: [spec.by, included].filter((callback) => callback !== undefined),
    fields: direct ? [...spec.fields] : undefined,
    multi: spec.kind === 'each' || spec.kind === 'keys' || spec.kind === 'entries',
    width,
    sparse: sparse !== false,
    skipsNull: sparse === 'null',
    lower: spec.lower,
    fold,
    keysOf,
  };
}

/** The key tuples of a row, which may still have missing values. */
type Candidates = readonly (readonly unknown[] | undefined)[];

function candidatesOf({ kind, fields, by }: CheckedIndexSpec): (row: Row) => Candidates {
  const field = fields[0] ?? '';
  switch (kind) {
    case 'on':
      return (row) => [fields.map((name) => getOwn(row, name))];
    case 'by':
      return (row) => [by!(withOwnBytes(row))];
    case 'each':
      return (row) => listOf(getOwn(row, field), (items) => (items as readonly unknown[]).map((item) => [item]));
    case 'keys':
      return (row) => listOf(getOwn(row, field), (map) => Object.keys(map).map((key) => [key]));
    case 'entries':
      return (row) => listOf(getOwn(row, field), (map) => Object.entries(map));
  }
}

/** A missing array or map counts as one missing value; an empty one has no keys. */
function listOf(value: unknown, keys: (value: object) => Candidates): Candidates {
  return typeof value === 'object' && value !== null ? keys(value) : [undefined];
}

function distinctKeys(keys: Key[]): readonly Key[] {
  keys.sort(compareKeys);
  return keys.filter((key, i) => i === 0 || compareKeys(key, keys[i - 1]!) !== 0);
}

function missing(index: IndexName, spec: CheckedIndexSpec): MemoirError {
  const reason = spec.kind === 'by' ? '`by` returned undefined' : `no value in ${spec.fields.map(show).join(', ')}`;
  const message = `the row has no key (${reason}): give it a value, or make the index \`sparse\``;
  return indexError('MissingValue', index, message, { path: spec.fields.join(',') });
}
