import { type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expectTypeOf, it } from 'vitest';
import * as z from 'zod';

import { createStore, event, table, valueCoder, valueProjection } from 'memoir';
import type { Codec, Emitter, Events, FactOf, KeyOf, RowOf, Store, Table, TypeOf, ValueCoder } from 'memoir';
import type { TableWriter, WithIndex } from 'memoir';
import { commandOn } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';

import { itemOf, schemas, userSchemas } from '../../support/codecs/schema-libraries.js';

const indexes = { byEmail: { on: ['email'], unique: true }, byRole: ['role', 'age'] } as const;
const tables = {
  zod: table(userSchemas.zod, { primaryKey: 'id', indexes }),
  valibot: table(userSchemas.valibot, { primaryKey: 'id', indexes }),
  arktype: table(userSchemas.arktype, { primaryKey: 'id', indexes }),
};
const Paid = z.object({ euros: z.string().transform(Number), currency: z.string().default('EUR') });
declare const store: Store<typeof tables, { Paid: typeof Paid }>;
const ada = { id: 'u1', name: 'Ada', email: 'ada@example.org', age: 36 };

describe('a table of a Standard Schema', () => {
  it('has its output as rows, and infers keys', () => {
    expectTypeOf<RowOf<typeof tables.zod>>().toEqualTypeOf<z.output<typeof userSchemas.zod>>();
    expectTypeOf<RowOf<typeof tables.valibot>>().toEqualTypeOf<v.InferOutput<typeof userSchemas.valibot>>();
    expectTypeOf<RowOf<typeof tables.arktype>>().toEqualTypeOf<typeof userSchemas.arktype.infer>();
    expectTypeOf<KeyOf<(typeof tables)[keyof typeof tables]>>().toEqualTypeOf<string>();
    expectTypeOf(tables.zod).toExtend<Table<z.output<typeof userSchemas.zod>, string>>();
  });

  it('takes its input', () => {
    store.transact((tx) => {
      expectTypeOf(tx.zod.insert(ada).role).toEqualTypeOf<'user' | 'admin'>();
      expectTypeOf(tx.valibot.put(ada).role).toEqualTypeOf<'user' | 'admin'>();
      expectTypeOf(tx.arktype.insert(ada).role).toEqualTypeOf<'user' | 'admin'>();
      tx.zod.update('u1', { note: undefined });
      tx.arktype.update('u1', (row) => ({ ...row, age: row.age + 1 }));
      tx.valibot.scan('byRole', { prefix: ['admin', 3] });
      // @ts-expect-error a field is missing
      tx.zod.insert({ id: 'u1' });
      // @ts-expect-error an unknown field
      tx.valibot.insert({ ...ada, rol: 'user' });
      // @ts-expect-error not a role
      tx.arktype.update('u1', { role: 'root' });
      // @ts-expect-error not a role
      tx.zod.scan('byRole', { prefix: ['root'] });
      // @ts-expect-error not a key
      tx.arktype.find('byEmail', 1);
    });
    const indexed = {} as Store<WithIndex<typeof tables, 'zod', 'byAge', readonly ['age']>>;
    indexed.transact((tx) => tx.zod.insert(ada));
  });

  it('takes brands, recursion, JSON, coerced and read-only fields', () => {
    const all = {
      zod: table(schemas.zod, { primaryKey: 'id', indexes: { byTag: { each: 'tags' } } }),
      valibot: table(schemas.valibot, { primaryKey: 'id', indexes: { byScore: { keys: 'scores' } } }),
      arktype: table(schemas.arktype, { primaryKey: ['id', 'at'] }),
      any: table(z.object({ id: z.string(), at: z.coerce.date(), data: z.json() }), { primaryKey: 'id' }),
      fixed: table(v.object({ id: v.string(), tags: v.pipe(v.array(v.string()), v.readonly()) }), { primaryKey: 'id' }),
    };
    createStore({ tables: all }).transact((tx) => {
      tx.zod.get(tx.zod.insert(itemOf(1)).id);
      tx.valibot.insert(itemOf(1));
      tx.arktype.insert(itemOf(1));
      expectTypeOf(tx.any.insert({ id: 'a', at: '2026-01-01', data: { a: [1] } }).at).toEqualTypeOf<Date>();
      tx.fixed.update('a', (row) => row);
    });
  });

  it('checks definitions', () => {
    const Order = z.object({ id: z.string(), user: z.string(), n: z.int(), tags: z.array(z.string()) });
    table(Order, { primaryKey: 'id', references: { user: { fields: ['user'], to: () => tables.arktype } } });
    // @ts-expect-error the key of users is a string
    table(Order, { primaryKey: 'id', references: { user: { fields: ['n'], to: () => tables.valibot } } });
    // @ts-expect-error a list is no key
    table(Order, { primaryKey: 'tags' });
    // @ts-expect-error not a field
    table(Order, { primaryKey: 'id', indexes: { byName: ['name'] } });
  });

  it('can be a type parameter of a helper', () => {
    type Options<C extends z.ZodType> = Parameters<typeof valueProjection<'last', C>>[0];
    const define = <C extends z.ZodType>(options: Options<C>) => valueProjection<'last', C>(options);
    expectTypeOf(define({ name: 'last', value: z.number(), initial: 0, on: {} }).read).returns.toEqualTypeOf<number>();
  });

  it('must accept its own output', () => {
    // @ts-expect-error it returns a number for a string
    table(Paid, { primaryKey: 'currency' });
    // @ts-expect-error the same
    table(v.object({ id: v.string(), n: v.pipe(v.string(), v.transform(Number)) }), { primaryKey: 'id' });
    // @ts-expect-error the same
    table(type({ id: 'string', n: 'string.numeric.parse' }), { primaryKey: 'id' });
    // @ts-expect-error the same
    valueProjection({ name: 'last', value: Paid, initial: { euros: 0, currency: '' }, on: {} });
  });
});

it('events and commands take the input, and hand out the output', () => {
  const events = { Paid, Refunded: event(Paid, { fields: { euros: { default: 0 } } }) };
  createStore({ tables, events }).transact((tx) => {
    expectTypeOf(tx.emit('Paid', { euros: '1' }).data).toEqualTypeOf<{ euros: number; currency: string }>();
    expectTypeOf(tx.emit('Refunded', { euros: '1' }).data.euros).toEqualTypeOf<number>();
    // @ts-expect-error the output
    tx.emit('Paid', { euros: 1 });
    // @ts-expect-error the output
    tx.emit('Refunded', { euros: 1, currency: 'EUR' });
  });
  const pay = commandOn(tables, events)(Paid, (_, { euros }) => expectTypeOf(euros).toEqualTypeOf<number>());
  const fsm = createFsm({ tables, events, commands: { pay } });
  fsm.encode('pay', { euros: '1' });
  // @ts-expect-error the output
  fsm.encode('pay', { euros: 1, currency: 'EUR' });
});

it('generic code for io-ts codecs compiles', () => {
  const coderOf = <C extends Codec>(codec: C): ValueCoder<TypeOf<C>> => valueCoder(codec);
  const tableOf = <C extends Codec>(codec: C): Table<TypeOf<C>> => table(codec, { primaryKey: 'id' as never });
  const nameOf = <E extends Events>(events: E, name: keyof E): string => events[name]!.name;
  const emit = <E extends Events>(tx: Emitter<E>, fact: FactOf<E>) => tx.emit(fact.type, fact.data);
  const valueOf = <A>(value: t.Type<A>, initial: A) => valueProjection({ name: 'a', value, initial, on: {} });
  const anyValueOf = <C extends Codec>(value: C, initial: TypeOf<C>) =>
    valueProjection({ name: 'a', value, initial, on: {} });
  const items = table(t.strict({ id: t.string }), { primaryKey: 'id' });
  createStore({ tables: { items } }).transact((tx) => {
    expectTypeOf(tx.items).toEqualTypeOf<TableWriter<{ id: string }, string, Record<never, never>>>();
  });
  expectTypeOf(commandOn({ items })(t.string, () => 1).codec).toEqualTypeOf<Codec>();
  expectTypeOf([coderOf, tableOf, nameOf, emit, valueOf, anyValueOf]).toBeArray();
});
