import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, date, projection, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const Row = t.intersection([
  t.strict({ id: t.string, at: t.number, text: t.string, either: t.union([date, t.number]), none: t.null }),
  t.partial({ until: t.union([date, t.null]), never: t.undefined }),
]);

describe('expires', () => {
  it.each(['at', 'until'] as const)('accepts the field %s', (expires) => {
    const rows = table(Row, { primaryKey: 'id', expires });
    expect(createStore({ tables: { rows } }).stats().tables.rows.indexes).toHaveProperty([`expires.${expires}`]);
  });

  it.each([
    ['id', 'expires: must name a field of Dates, or one of milliseconds, but "id" is string'],
    ['either', 'expires: must name a field of Dates, or one of milliseconds, but "either" is Date or number'],
    ['none', 'expires: must name a field of Dates, or one of milliseconds, but "none" has no values'],
    ['untill', 'expires: "untill" is not a field of the rows: use one of id, at, text, either, none, until, never'],
    [3, 'expires: 3 is not a field of the rows: use one of id, at, text, either, none, until, never'],
  ])('refuses %j', (expires, message) => {
    const error = errorOf(() => table(Row, { primaryKey: 'id', expires: expires as 'until' }));
    expect([error.code, error.message]).toEqual(['DefinitionInvalid', message]);
  });

  it('refuses tables of projections', () => {
    const rows = table(Row, { primaryKey: 'id', expires: 'until' });
    const define = () => projection({ name: 'p', tables: { rows }, on: {} });
    expect(errorOf(define).message).toContain('tables.rows.expires: rows of a projection cannot expire');
  });

  it('reserves the name of the expiry index, and refuses to drop that index', () => {
    const indexes = { 'expires.until': ['text'] } as const;
    const rows = table(Row, { primaryKey: 'id', expires: 'until', indexes });
    expect(errorOf(() => createStore({ tables: { rows } })).message).toContain('rename yours');
    const store = createStore({ tables: { rows: table(Row, { primaryKey: 'id', expires: 'until' }) } });
    expect(errorOf(() => store.dropIndex('rows', 'expires.until' as never)).message).toContain('needs this index');
  });
});
