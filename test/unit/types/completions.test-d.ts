// The types that serve completion must not change which programs compile, or what is inferred
// (docs/design/architecture.md#public-types).
import * as t from 'io-ts';
import { expectTypeOf, it } from 'vitest';

import { table, type RowOf, type Table, type Tables } from 'memoir';
import { queryOn, type QueryBuilder, type StatedRelations, type Where } from 'memoir/query';

import { query, tables, tracker } from '../../support/queries/tracker.js';

type S = typeof tables;
type Issues = readonly RowOf<S['issues']>[];

declare const flag: boolean;
const db = tracker(0).now();

it('infers options that are empty, optional, spread or a union', () => {
  const where: Where<S, 'issues'> = {};
  expectTypeOf(query('issues', {})(db)).toEqualTypeOf<Issues>();
  expectTypeOf(query('issues', undefined)(db)).toEqualTypeOf<Issues>();
  expectTypeOf(query('issues', flag ? { limit: 1 } : undefined)(db)).toEqualTypeOf<Issues>();
  expectTypeOf(query('issues', flag ? { limit: 1 } : { where })(db)).toEqualTypeOf<Issues>();
  expectTypeOf(query('issues', { where: { ...where, id: 1 }, ...(flag && { limit: 1 }) })(db)).toEqualTypeOf<Issues>();
  const either = query('users', flag ? { select: ['name'] } : { select: ['team'] });
  expectTypeOf(either(db)[0]!).toEqualTypeOf<{ readonly name: string } | { readonly team: string }>();
});

it('accepts a variable with additional properties', () => {
  const options = { limit: 1, label: 'first' };
  expectTypeOf(query('issues', options)(db)).toEqualTypeOf<Issues>();
});

it('checks the argument against explicit type arguments', () => {
  query<'issues'>('issues', { limit: 1 });
  // @ts-expect-error the result would lack the related row
  query<'issues', { with: { reporter: true } }>('issues', {});
  const widened = { users: { own: { table: 'issues', on: { name: 'title' } } } };
  expectTypeOf(queryOn<S>(tables, { relations: widened })).toBeFunction();
});

it('accepts generic tables, relations and references', () => {
  const on = <T extends Tables, X extends StatedRelations<T>>(given: T, relations: X): QueryBuilder<T, X> =>
    queryOn(given, { relations });
  const all = <N extends keyof S>(name: N) => on(tables, {})(name);
  expectTypeOf(all('issues')(db)).toEqualTypeOf<Issues>();
  const Note = t.strict({ id: t.string, owner: t.string });
  const notesOf = (owners: Table<object, string>) =>
    table(Note, { primaryKey: 'id', references: { owner: { fields: ['owner'], to: () => owners } } });
  expectTypeOf(notesOf).returns.toExtend<Table>();
});

it('lets a builder take the place of another for the same tables', () => {
  const builder: QueryBuilder<S> = queryOn(tables);
  expectTypeOf(builder('issues')(db)).toEqualTypeOf<Issues>();
});

declare function load<T>(): T;

it('infers the result of a generic call from its place in the options', () => {
  expectTypeOf(query('issues', { where: load() })(db)).toEqualTypeOf<Issues>();
});

it('does not widen the type of the parameter', () => {
  type Given = NonNullable<Parameters<typeof query<'users', { limit: number }>>[1]>;
  expectTypeOf<Given>().toEqualTypeOf<{ limit: number }>();
});

declare function extended<Base>(base: Base): <Extra = unknown>(extra?: Extra) => Base & Extra;

it('keeps the defaults of generic calls that return tables or relations', () => {
  const relations = { users: { own: { table: 'issues', on: { id: 'reporter' } } } } as const;
  const builder = queryOn(extended(tables)(), { relations: extended(relations)() });
  const given = <T extends Tables, X>(_builder: QueryBuilder<T, X>): [keyof T, X] => load();
  expectTypeOf(given(builder)).toEqualTypeOf<[keyof S, typeof relations]>();
});
