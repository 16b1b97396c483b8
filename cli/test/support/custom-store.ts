import * as t from 'io-ts';
import { BigIntFromString, DateFromISOString, NumberFromString, optionFromNullable } from 'io-ts-types';
import { table } from 'memoir';

const Order = t.strict({
  id: t.string,
  placed: DateFromISOString,
  paid: t.union([DateFromISOString, t.null]),
  seen: optionFromNullable(DateFromISOString),
  total: NumberFromString,
  serial: BigIntFromString,
  extra: t.unknown,
});

export const tables = { orders: table(Order, { primaryKey: 'id', indexes: { byPlaced: { on: ['placed'] } } }) };

export const modulePath = import.meta.filename;
