import * as t from 'io-ts';

import { readBase64Url, toBase64Url } from '../bytes/base64url.js';
import { isValidDate } from './plain-data.js';

/** Date, time and time zone, with at most three digits of a second's fraction, which is the precision of a Date. */
const ISO = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,3}))?(?:Z|([+-])([01]\d|2[0-3]):([0-5]\d))$/;

/** A codec of values that JSON lacks, encoded as strings. `read` returns undefined for anything that is not valid. */
class ScalarType<A, Tag extends string> extends t.Type<A, string> {
  readonly _tag: Tag;

  constructor(
    tag: Tag,
    name: string,
    is: t.Is<A>,
    read: (value: A | string) => A | undefined,
    encode: (value: A) => string,
  ) {
    const decode: t.Validate<unknown, A> = (value, context) => {
      const result = is(value) || typeof value === 'string' ? read(value) : undefined;
      return result === undefined ? t.failure(value, context) : t.success(result);
    };
    super(name, is, decode, encode);
    this._tag = tag;
  }
}

/**
 * The codec of a point in time: a valid Date, encoded as an ISO string. It decodes a Date, which it copies, or an ISO
 * string with date, time and time zone. It rejects days that the month does not have and fractions finer than
 * milliseconds.
 *
 * @example
 * ```ts
 * import { date } from 'memoir';
 * import * as t from 'io-ts';
 *
 * const Task = t.strict({ id: t.string, due: date });
 * console.log(Task.encode({ id: 't1', due: new Date(0) })); // { id: 't1', due: '1970-01-01T00:00:00.000Z' }
 * console.log(Task.decode({ id: 't1', due: '2026-03-01T10:00:00+01:00' })._tag); // Right
 * console.log(date.is(new Date('someday'))); // false
 * ```
 */
export const date: t.Type<Date, string> & { readonly _tag: 'DateType' } = new ScalarType(
  'DateType',
  'date',
  isValidDate,
  (value) => (typeof value === 'string' ? readDate(value) : new Date(value)),
  (value) => value.toISOString(),
);

/**
 * The codec of bytes: a Uint8Array, encoded as base64url without padding. It decodes a Uint8Array, which it copies, or
 * base64url.
 *
 * Each read copies a row's byte arrays. Modifying the bytes does not change the stored row. Two reads of a row with
 * bytes return different objects, so compare these rows by primary key instead of `===`.
 *
 * @example
 * ```ts
 * import { bytes } from 'memoir';
 * import * as t from 'io-ts';
 *
 * const File = t.strict({ path: t.string, content: bytes });
 * console.log(File.encode({ path: 'hi', content: Uint8Array.of(104, 105) })); // { path: 'hi', content: 'aGk' }
 * console.log(File.decode({ path: 'hi', content: 'aGk' })._tag); // Right
 * console.log(bytes.is([104, 105])); // false
 * ```
 */
export const bytes: t.Type<Uint8Array, string> & { readonly _tag: 'BytesType' } = new ScalarType(
  'BytesType',
  'bytes',
  isBytes,
  (value) => (typeof value === 'string' ? readBase64Url(value) : new Uint8Array(value)),
  toBase64Url,
);

/** `isView` is false for objects that only inherit from Uint8Array. */
function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array && ArrayBuffer.isView(value);
}

/** Parses an ISO string. Engines differ on dates such as 31 February, so the result must format as the same text. */
function readDate(text: string): Date | undefined {
  const [, local, fraction = '', sign, hours, minutes] = ISO.exec(text) ?? [];
  if (local === undefined) return undefined;
  const asUtc = `${local}.${fraction.padEnd(3, '0')}Z`;
  const read = new Date(asUtc);
  if (Number.isNaN(read.getTime()) || read.toISOString() !== asUtc) return undefined;
  if (sign === undefined) return read;
  const ahead = (Number(hours) * 60 + Number(minutes)) * 60_000;
  const shifted = new Date(read.getTime() + (sign === '+' ? -ahead : ahead));
  return Number.isNaN(shifted.getTime()) ? undefined : shifted;
}
