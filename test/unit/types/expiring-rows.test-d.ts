import * as t from 'io-ts';
import { describe, it } from 'vitest';

import { createStore, date, projection, table } from 'memoir';

const Session = t.intersection([
  t.strict({ id: t.string, at: t.number, day: t.Int, text: t.string, either: t.union([date, t.number]), none: t.null }),
  t.partial({ until: t.union([date, t.null]), seen: date }),
]);

/** Type-checked, never run. */
const compiled = (_name: string, _body: () => void): void => undefined;

describe('the field by which rows expire', () => {
  it('holds a Date or a number, and may be missing or null', () => {
    compiled('valid fields', () => {
      table(Session, { primaryKey: 'id', expires: 'at' });
      table(Session, { primaryKey: 'id', expires: 'day' });
      table(Session, { primaryKey: 'id', expires: 'until', indexes: { byText: ['text'] } });
      const sessions = table(Session, { primaryKey: 'id', expires: 'seen' });
      createStore({ tables: { sessions }, expiry: 'transactions', clockJumpMax: 1000 }).confirmClock();
    });
  });

  it('does not compile if it holds anything else', () => {
    compiled('invalid fields', () => {
      // @ts-expect-error a field that does not exist
      table(Session, { primaryKey: 'id', expires: 'untill' });
      // @ts-expect-error a string
      table(Session, { primaryKey: 'id', expires: 'text' });
      // @ts-expect-error a Date or a number, which have no common order
      table(Session, { primaryKey: 'id', expires: 'either' });
      // @ts-expect-error only null
      table(Session, { primaryKey: 'id', expires: 'none' });
      // @ts-expect-error several fields
      table(Session, { primaryKey: 'id', expires: ['at'] });
      // @ts-expect-error a function
      table(Session, { primaryKey: 'id', expires: (row) => row.at });
      // @ts-expect-error a way of expiry that does not exist
      createStore({ tables: { sessions: table(Session, { primaryKey: 'id' }) }, expiry: 'never' });
      const totals = projection({ name: 'p', tables: { rows: table(Session, { primaryKey: 'id' }) }, on: {} });
      // @ts-expect-error projections have no clock
      totals.confirmClock();
    });
  });
});
