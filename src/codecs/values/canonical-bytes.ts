import { generate } from '../../platform/runtime/generated-code.js';
import { ByteWriter } from '../bytes/byte-writer.js';
import { codeOfBytes } from '../bytes/constant-bytes.js';
import { isDate } from './is-date.js';

type Data = Readonly<Record<string, unknown>>;

/**
 * Writes plain data in its canonical encoding, which depends on neither codec, platform nor order of fields. State
 * hashes are computed from it. A value is a tag byte and its data: for a number its binary64 (little-endian), for a
 * Date that of its time, for strings (UTF-8) and bytes their length and content, for a bigint its decimal digits as a
 * string, for a list its length and items, for an object its number of fields and, sorted by name in UTF-16 order, each
 * name and value.
 */
export function writeCanonical(value: unknown, to: ByteWriter): void {
  writeValue(value, to, writeByLayout);
}

/** Like `writeCanonical`, but does not cache object layouts. For values that are not rows. */
export function writeCanonicalUncached(value: unknown, to: ByteWriter): void {
  writeValue(value, to, writeUncachedFields);
}

const writeUncachedFields: WriteFields = (fields, to) =>
  writeSorted(Object.keys(fields), fields, to, writeCanonicalUncached);

function writeValue(value: unknown, to: ByteWriter, writeFields: WriteFields): void {
  switch (typeof value) {
    case 'string':
      to.byte(TAG.string);
      return to.string(value);
    case 'number':
      // NaN has many bit patterns, so it has a tag of its own.
      if (Number.isNaN(value)) return to.byte(TAG.nan);
      to.byte(TAG.number);
      return to.double(value);
    case 'boolean':
      return to.byte(value ? TAG.true : TAG.false);
    case 'bigint':
      to.byte(TAG.bigint);
      return to.string(value.toString());
    default:
      return value === null ? to.byte(TAG.null) : writeObject(value as object, to, writeFields);
  }
}

/** The tag bytes of the canonical encoding. */
export const TAG = {
  null: 0,
  false: 1,
  true: 2,
  number: 3,
  nan: 4,
  bigint: 5,
  string: 6,
  date: 7,
  bytes: 8,
  list: 9,
  object: 10,
} as const;

function writeObject(value: object, to: ByteWriter, writeFields: WriteFields): void {
  // Test for arrays first, because `instanceof` would search their whole prototype chain.
  if (Array.isArray(value)) {
    to.byte(TAG.list);
    to.long(value.length);
    for (let i = 0; i < value.length; i++) writeValue(value[i], to, writeFields);
    return;
  }
  if (isDate(value)) {
    to.byte(TAG.date);
    return to.double(value.getTime());
  }
  if (value instanceof Uint8Array) {
    to.byte(TAG.bytes);
    return to.counted(value);
  }
  to.byte(TAG.object);
  writeFields(value as Data, to);
}

/** Writes the number of fields, and the fields. */
type WriteFields = (fields: Data, to: ByteWriter) => void;

/** How to write objects with the same names in the same order. */
interface Layout {
  readonly names: readonly string[];
  write: WriteFields;
  uses: number;
}

/** The latest layouts, by their number of fields modulo 16. */
const layouts: Layout[][] = /* @__PURE__ */ Array.from({ length: 16 }, () => []);

/** The layouts kept for each number of fields: more take longer to search than they save. */
const LAYOUTS_MAX = 16;

/** When a list of layouts is full, its oldest layout is evicted once in this many cache misses. */
const MISSES_MAX = 64;
let misses = 0;

/** Code is generated for a layout after so many uses, and only for the first layouts of a process. */
const USES_MIN = 200;
let generatable = 256;

function writeByLayout(fields: Data, to: ByteWriter): void {
  const names = Object.keys(fields);
  const layout = layoutOf(names);
  if (layout === undefined) return writeSorted(names, fields, to, writeCanonical);
  if (++layout.uses === USES_MIN && generatable > 0) {
    generatable--;
    layout.write = generatedWriter(names) ?? layout.write;
  }
  layout.write(fields, to);
}

function writeSorted(names: string[], fields: Data, to: ByteWriter, write: typeof writeCanonical): void {
  to.long(names.length);
  for (const name of names.sort()) {
    to.string(name);
    write(fields[name], to);
  }
}

/** Finds or caches the layout for these field names. May return undefined if the cache is full. */
function layoutOf(names: readonly string[]): Layout | undefined {
  const known = layouts[names.length & 15]!;
  for (let i = 0; i < known.length; i++) if (isSame(known[i]!.names, names)) return known[i]!;
  if (known.length === LAYOUTS_MAX) {
    if (++misses % MISSES_MAX > 0) return undefined;
    known.shift();
  }
  const layout = { names, write: loopingWriter(names), uses: 0 };
  known.push(layout);
  return layout;
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

function loopingWriter(names: readonly string[]): WriteFields {
  const sorted = names.toSorted().map((name) => ({ name, label: written((to) => to.string(name)) }));
  return (fields, to) => {
    to.long(sorted.length);
    for (const { name, label } of sorted) {
      to.short(label);
      writeCanonical(fields[name], to);
    }
  };
}

/** Like `loopingWriter`, with code that is generated for these field names. */
function generatedWriter(names: readonly string[]): WriteFields | undefined {
  const steps = names.toSorted().map((name, i) => {
    const label = written((to) => {
      if (i === 0) to.long(names.length);
      to.string(name);
    });
    return `${codeOfBytes(label)} write(fields[${JSON.stringify(name)}], to);`;
  });
  if (steps.length === 0) return undefined;
  return generate(`(fields, to) => { let at, view; ${steps.join('\n')} }`, { write: writeCanonical });
}

function written(write: (to: ByteWriter) => void): Uint8Array {
  const to = new ByteWriter(32);
  write(to);
  return to.since(0);
}
