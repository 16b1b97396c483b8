// Each directive lists, between bars, what the first 200 characters of the error must contain.
// test/unit/repository/type-budget.slow.test.ts checks that.

import * as t from 'io-ts';
import { createStore, table, type Patch, type TableWriter, type Transaction } from 'memoir';
import type { Client } from 'memoir/client';
import { param, queryOn, type QueryTemplate } from 'memoir/query';
import { useLive } from 'memoir/react';
import { serve } from 'memoir/server';
import { expectTypeOf, it } from 'vitest';
import { z } from 'zod';

const User = z.object({
  id: z.string(),
  name: z.string(),
  email: z.string(),
  role: z.enum(['author', 'reader']),
  bio: z.string().nullable(),
  image: z.string().optional(),
  passwordHash: z.string(),
});
const Post = t.strict({
  id: t.string,
  name: t.string,
  title: t.string,
  authorId: t.string,
  views: t.number,
  tags: t.array(t.string),
  place: t.tuple([t.number, t.number]),
});
const users = table(User, { primaryKey: 'id' });
const posts = table(Post, { primaryKey: 'id', references: { author: { fields: ['authorId'], to: () => users } } });
const tables = { users, posts };
const store = createStore({ tables });
const query = queryOn(tables);
const authenticate = () => ({ user: { id: 'ada' } });
declare const tx: Transaction<typeof tables>;
declare const client: Client<typeof tables, Record<never, never>>;

it('names a misspelt field of a query', () => {
  // @ts-expect-error 'titel' does not exist
  query('posts', { where: { titel: 'a' } });
  // @ts-expect-error 'emial' does not exist
  query('users', { where: { $or: [{ name: 'a' }, { emial: 'a' }] } });
  // @ts-expect-error 'emial' does not exist
  query('posts', { where: { $has: { author: { emial: 'a' } } } });
  // @ts-expect-error "titel"' is not assignable | Did you mean '"title"
  query('posts', { select: ['id', 'titel'] });
  // @ts-expect-error 'emial' does not exist
  query('users', { orderBy: { emial: 'asc' } });
  // @ts-expect-error 'autor' does not exist
  query('posts', { with: { autor: true } });
  // @ts-expect-error "emial"' is not assignable
  query('posts', { with: { author: { select: ['emial'] } } });
  // @ts-expect-error "author.emial"' is not assignable
  query('posts', { groupBy: ['author.emial'] });
  // @ts-expect-error "veiws"' is not assignable
  query('posts', { measures: { total: { sum: 'veiws' } } });
});

it('names a misspelt field of a key', () => {
  // @ts-expect-error "di"' is not assignable | PrimaryField
  table(User, { primaryKey: 'di' });
  // @ts-expect-error "titel"]' is not assignable | PrimaryField
  table(Post, { primaryKey: ['id', 'titel'] });
  // @ts-expect-error "emial"' is not assignable
  table(User, { primaryKey: 'id', indexes: { byEmail: ['emial'] } });
  // @ts-expect-error "titel"' is not assignable
  table(Post, { primaryKey: 'id', indexes: { byTitle: { on: ['titel'], unique: true } } });
  // @ts-expect-error "tgas" | is not assignable
  table(Post, { primaryKey: 'id', indexes: { byTag: { each: 'tgas' } } });
});

it('names the fields of a wrong reference', () => {
  // @ts-expect-error "autorId"' is not assignable
  table(Post, { primaryKey: 'id', references: { a: { fields: ['autorId'], to: () => users } } });
  // @ts-expect-error "views" | must have the types of the referenced primary key
  table(Post, { primaryKey: 'id', references: { a: { fields: ['views'], to: () => users } } });
  // @ts-expect-error "authorId" | must be a function that returns a table
  table(Post, { primaryKey: 'id', references: { a: { fields: ['authorId'], to: users } } });
  // @ts-expect-error "authorId" | must be a function that returns a table
  table(Post, { primaryKey: 'id', references: { a: { fields: ['authorId'], to: () => User } } });
  // @ts-expect-error "name" | setNull needs fields that allow null
  table(User, { primaryKey: 'id', references: { a: { fields: ['name'], to: 'self', onDelete: 'setNull' } } });
});

it('names a misspelt or missing field of a row', () => {
  // @ts-expect-error 'emial' does not exist
  tx.users.insert({ ...tx.users.getOrThrow('a'), emial: 'a' });
  // @ts-expect-error 'titel' does not exist
  tx.posts.insert({ ...tx.posts.getOrThrow('a'), titel: 'a' });
  // @ts-expect-error 'emial' does not exist
  tx.users.update('a', { emial: 'a' });
});

it('names an unbound parameter', () => {
  const byTitle = query('posts', { where: { title: param('title'), views: { gt: param('views') } } });
  const bind = <P, Q extends P>(template: QueryTemplate<P, unknown, never>, params: Q) => template(params);
  expectTypeOf([{ title: 'a', views: 1 }].map(byTitle)).toBeArray();
  expectTypeOf([bind(byTitle, { title: 'a', views: 1 }), byTitle(JSON.parse('{}'))]).toBeArray();
  // @ts-expect-error UnboundParams | title
  store.read(byTitle);
  // @ts-expect-error UnboundParams | title
  store.live(byTitle);
  // @ts-expect-error UnboundParams | title
  client.live(byTitle);
  // @ts-expect-error UnboundParams | title
  useLive(client, byTitle);
  // @ts-expect-error UnboundParams | title
  useLive(store, byTitle);
  // @ts-expect-error 'views' is missing
  byTitle({ title: 'a' });
});

it('names a misspelt rule', () => {
  // @ts-expect-error 'psots' does not exist
  serve(store, { authenticate, access: { psots: { read: true } } });
  // @ts-expect-error 'raed' does not exist
  serve(store, { authenticate, access: { posts: { raed: true } } });
  // @ts-expect-error 'autorId' does not exist
  serve(store, { authenticate, access: { posts: { read: { autorId: 'a' } } } });
  // @ts-expect-error autorId | is not assignable
  serve(store, { authenticate, access: { posts: { read: (user) => ({ autorId: user.id }) } } });
  // @ts-expect-error emial | is not assignable
  serve(store, { authenticate, access: { users: { read: (user) => ({ emial: user.id }) } } });
  // @ts-expect-error "pasword"' is not assignable
  serve(store, { authenticate, access: { users: { read: true, hide: ['pasword'] } } });
});

type Writer<R, K> = Pick<TableWriter<R, K, unknown>, 'put' | 'update'>;

it('takes a whole row in `update`: with literals, for either of two tables, and in generic code', () => {
  expectTypeOf(tx.users.update('a', (row) => ({ ...row, role: 'reader' }))).toEqualTypeOf<z.infer<typeof User>>();
  tx.posts.update('a', (row) => ({ ...row, place: [1, 2] }));
  tx['users' as 'users' | 'posts'].update('a', { name: 'a' });
  const bump = <R extends { views: number }>(row: R): R => ({ ...row, views: row.views + 1 });
  tx.posts.update('a', bump);
  expectTypeOf(<R extends z.infer<typeof User>>(row: R) => tx.users.update(row.id, () => row)).toBeFunction();
  const frozen = <R extends z.infer<typeof User>>(row: Readonly<R>) => tx.users.update(row.id, () => row);
  expectTypeOf(frozen).toBeFunction();
  expectTypeOf<Parameters<typeof tx.users.update>[0]>().toEqualTypeOf<string>();
  const generic = <R, K>(writer: Writer<R, K>, key: K, patch: Patch<R>, row: Parameters<typeof writer.put>[0]) => [
    writer.update(key, patch),
    writer.update(key, () => row),
  ];
  const fake: Writer<{ id: string }, string> = {
    put: (row) => row,
    update: (id, change) => (typeof change === 'function' ? change({ id }) : { id }),
  };
  generic(fake, 'a', {}, { id: 'a' });
});
