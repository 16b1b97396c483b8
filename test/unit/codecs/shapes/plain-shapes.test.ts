import { option } from 'fp-ts';
import * as t from 'io-ts';
import { DateFromISOString, NumberFromString, nonEmptyArray, optionFromNullable } from 'io-ts-types';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { MARCH } from '../../../support/codecs/io-ts-types.js';

const isMail = (u: unknown): u is string => typeof u === 'string' && u.includes('@');
const Order = t.strict({
  id: t.string,
  placed: DateFromISOString,
  paid: t.union([DateFromISOString, t.null]),
  seen: optionFromNullable(DateFromISOString),
  visits: nonEmptyArray(DateFromISOString),
  total: NumberFromString,
  mail: new t.Type('Mail', isMail, t.success, t.identity),
  extra: t.unknown,
});
const tables = { orders: table(Order, { primaryKey: 'id' }) };

function count(where: object): number {
  using store = createStore({ tables });
  const dates = { placed: MARCH, paid: null, seen: option.some(MARCH) };
  store.transact((tx) => tx.orders.insert({ id: 'o1', ...dates, visits: [MARCH], total: 5, mail: 'a@b', extra: 1 }));
  return (queryOn(tables).parse({ from: 'orders', where })(store.now()) as readonly unknown[]).length;
}

describe('a query on a field with a custom codec', () => {
  const early = { $date: 0 };

  it.each([
    { placed: { gt: early } },
    { paid: null },
    { 'seen.value': { gt: early } },
    { 'seen._tag': 'Some' },
    { visits: { some: { gt: early } } },
    { total: 5 },
    { mail: { gt: 'a', startsWith: 'a' } },
    { extra: { ne: 'a' } },
  ])('finds rows by %j', (where) => {
    expect(count(where)).toBe(1);
  });

  it.each([
    [{ placed: { gt: '2020-01-01' } }, 'must be of the type date'],
    [{ placed: { startsWith: '2026' } }, 'needs a field with strings'],
    [{ paid: { in: [0] } }, 'must be of the type date'],
    [{ seen: early }, 'must be of the type object'],
    [{ 'seen.value': { gt: '2020-01-01' } }, 'must be of the type date'],
    [{ visits: { some: { gt: '2020-01-01' } } }, 'must be of the type date'],
    [{ total: '5' }, 'must be of the type number'],
  ])('refuses %j', (where, message) => {
    expect(() => count(where)).toThrow(message);
  });
});
