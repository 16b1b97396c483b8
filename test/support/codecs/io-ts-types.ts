import { option } from 'fp-ts';
import * as t from 'io-ts';
import * as types from 'io-ts-types';

export const MARCH = new Date('2026-03-01T10:00:00Z');

/** Codecs of io-ts-types, each with a value. */
export const CUSTOM_CODECS: readonly (readonly [codec: t.Mixed, value: unknown])[] = [
  [types.DateFromISOString, MARCH],
  [types.DateFromNumber, MARCH],
  [types.DateFromUnixTime, MARCH],
  [types.date, MARCH],
  [types.optionFromNullable(types.DateFromISOString), option.some(MARCH)],
  [types.optionFromNullable(t.string), option.none],
  [types.option(types.DateFromISOString), option.some(MARCH)],
  [types.option(t.string), option.none],
  [types.nonEmptyArray(t.strict({ at: types.DateFromISOString })), [{ at: MARCH }]],
  [types.NonEmptyString, 'a'],
  [types.UUID, '6e9c5587-a342-4b63-a901-87b31fa2ffa3'],
  [types.NumberFromString, 1.5],
  [types.BigIntFromString, 2n ** 70n],
  [types.withFallback(t.Int, 0 as t.Int), 3],
  [types.withFallback(types.DateFromISOString, MARCH), MARCH],
  [types.fromNullable(t.array(t.string), []), ['a']],
  [types.withMessage(t.strict({ n: t.number }), () => 'wrong'), { n: 1 }],
];
