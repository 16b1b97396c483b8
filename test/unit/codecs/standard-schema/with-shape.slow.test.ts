import { either as E, option as O } from 'fp-ts';
import * as t from 'io-ts';
import * as types from 'io-ts-types';
import { nonEmptyArray, option, optionFromNullable } from 'io-ts-types';
import { describe, expect, it } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import {
  createStore,
  date,
  event,
  json,
  openStore,
  planRelease,
  table,
  valueCoder,
  withShape,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { messageWithoutHints } from '../../../../src/platform/hints.js';
import { queryOn } from '../../../../src/entries/query.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { MARCH } from '../../../support/codecs/io-ts-types.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { deploy, openTab } from '../../../support/servers/deployments.js';

const maybe = <C extends t.Mixed>(codec: C) => withShape(optionFromNullable(codec), option(codec));

const User = t.type({ name: t.string });
const Note = t.type({ text: t.union([t.string, t.undefined]) });
/** A `Newtype` of newtype-ts. */
type Signer = { readonly _URI: 'Signer'; readonly _A: t.TypeOf<typeof User> };
const ADA = O.some({ name: 'Ada' });

/** A custom codec, its shape, and a value. */
const CASES: readonly (readonly [t.Mixed, t.Mixed, unknown])[] = [
  [optionFromNullable(User), option(User), ADA],
  [optionFromNullable(User), option(User), O.none],
  [nonEmptyArray(User), t.array(User), [{ name: 'Ada' }]],
  [types.fromNewtype<Signer>(User), User, { name: 'Ada' }],
  [types.DateFromISOString, date, MARCH],
  [types.NumberFromString, t.number, 1.5],
  [types.BigIntFromString, t.bigint, 7n],
];

function emit(codec: t.Mixed, v: unknown): unknown {
  const store = createStore({ events: { Seen: t.type({ v: codec }) } });
  return store.transact((tx) => tx.emit('Seen', { v })).result.data.v;
}

describe('a custom codec with a shape', () => {
  it('refuses a field that the shape lacks, which the codec alone stores', () => {
    const v = O.some({ name: 'Ada', password: 'secret' });
    expect(emit(optionFromNullable(User), v)).toEqual(v);
    expect(errorOf(() => emit(maybe(User), v))).toMatchObject({ code: 'EventInvalid', path: 'v.value.password' });
  });

  it('keeps its own conditions', () => {
    const error = errorOf(() => emit(withShape(nonEmptyArray(User), t.array(User)), []));
    expect(error).toMatchObject({ code: 'EventInvalid', message: expect.stringContaining('NonEmptyArray') });
  });

  it('accepts an undefined field, also as a member of a union', () => {
    for (const codec of [maybe(Note), t.union([maybe(Note), t.null]), types.withFallback(maybe(Note), O.none)])
      for (const note of [{ text: undefined }, {}])
        expect(emit(codec, O.some(note))).toStrictEqual(O.some({ text: undefined }));
  });

  it('decodes and encodes as before, and leaves the codec unchanged', () => {
    const custom = optionFromNullable(types.DateFromISOString);
    const shaped = withShape(custom, option(date));
    expect(shaped.decode(MARCH.toISOString())).toEqual(E.right(O.some(MARCH)));
    expect([shaped.encode(O.none), shaped.name]).toEqual([null, custom.name]);
    expect(emit(custom, { ...O.some(MARCH), more: 1 })).toHaveProperty('more');
  });

  it('is not chosen by the tags of its shape when a union decodes', () => {
    const fromText = (kind: string) => {
      const Shape = t.type({ kind: t.literal(kind) });
      const decode: t.Validate<unknown, { kind: string }> = (text, at) =>
        text === kind ? t.success({ kind }) : t.failure(text, at);
      return withShape(new t.Type(kind, Shape.is, decode, () => kind), Shape);
    };
    expect(t.union([fromText('a'), fromText('b')]).decode('b')).toEqual(E.right({ kind: 'b' }));
  });

  it.each(CASES)('has the bytes of its shape in Avro: case %#', (custom, shape, v) => {
    const bytesOf = (codec: t.Mixed) => valueCoder(t.type({ v: codec }), avro).encode({ v });
    expect(bytesOf(withShape(custom, shape))).toEqual(bytesOf(shape));
    expect(bytesOf(custom)).not.toEqual(bytesOf(shape));
  });

  it('can be a whole row or event, and a key', () => {
    const Row = t.type({ at: withShape(types.DateFromISOString, date) });
    const Whole = withShape(new t.Type('Whole', Row.is, Row.validate, Row.encode), Row);
    const store = createStore({ tables: { days: table(Whole, { primaryKey: 'at' }) }, events: { Seen: Whole } });
    store.transact((tx) => tx.emit('Seen', tx.days.insert({ at: MARCH })));
    expect(store.now().days.get(MARCH)).toEqual({ at: MARCH });
  });

  it('passes from a client through a command to the server, and back as a row', async () => {
    const Row = t.type({ id: t.string, v: maybe(User) });
    const tables = { users: table(Row, { primaryKey: 'id' }) };
    const commands = { add: commandOn(tables).forUser()(Row, (tx, row) => tx.users.insert(row), { allow: true }) };
    const { client } = openTab(tables, deploy(tables, {}, { commands }).handler, commands);
    expect(await client.run('add', { id: 'u1', v: ADA })).toEqual({ id: 'u1', v: ADA });
    expect(await client.query(queryOn(tables)('users'))).toEqual([{ id: 'u1', v: ADA }]);
  });

  it('cannot be made from an event type, whose options would be lost', () => {
    const error = errorOf(() => withShape(event(User, { aliases: ['Old'] }), User));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: 'schema' });
  });
});

describe.each([json, avro])('a custom codec with a shape, in $name', (codec) => {
  interface Release {
    readonly steps?: { 2: (old: never) => object };
    readonly fields?: object;
  }

  /** A log with one row and one event, both with this value in the field `v`. */
  async function logWith(first: t.Mixed, v: unknown) {
    const log = fileLog({ dir: testFolder(), codec });
    const optionsFor = (field: t.Mixed, { steps, fields = {} }: Release = {}) => ({
      tables: { users: table(t.strict({ id: t.string, v: field }), { primaryKey: 'id', fields }) },
      events: { Seen: event(t.strict({ v: field }), { fields, ...(steps && { migrate: steps }) }) },
      ...(steps && { migrate: { users: steps as never } }),
      log,
    });
    await using older = await openStore(optionsFor(first));
    await older.transact((tx) => {
      tx.users.insert({ id: 'u1', v });
      tx.emit('Seen', { v }, { stream: 'u1' });
    });
    async function read(field: t.Mixed, release?: Release) {
      await using store = await openStore(optionsFor(field, release));
      return [
        store.now().users.get('u1')?.v,
        ...(await Array.fromAsync(store.stream('u1').read(), ({ data }) => data.v)),
      ];
    }
    return { optionsFor, read };
  }

  it.each(CASES)('has its values after a reopening: case %#', async (custom, shape, v) => {
    const { read } = await logWith(withShape(custom, shape), v);
    expect(await read(withShape(custom, shape))).toEqual([v, v]);
  });

  it.each(CASES)('needs a step for data that were written without it: case %#', async (custom, shape, v) => {
    const { read } = await logWith(custom, v);
    await expect(read(withShape(custom, shape))).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    for (let opening = 0; opening < 2; opening++)
      expect(await read(withShape(custom, shape), { steps: { 2: (old) => old } })).toEqual([v, v]);
  });

  it.each(CASES)(
    'says why it needs a step, in a hint that a cluster does not store: case %#',
    async (custom, shape, v) => {
      const { read } = await logWith(custom, v);
      const error = (await read(withShape(custom, shape)).catch(t.identity)) as Error;
      expect(error.message).toMatch(/stored without a shape.*step that returns its argument/);
      expect(messageWithoutHints(error)).toMatch(/deploy that one again$/);
    },
  );

  it("refuses a migrated row that the log's codec cannot encode", async () => {
    const { optionsFor } = await logWith(types.BigIntFromString, 10n ** 19n);
    const options = optionsFor(withShape(types.BigIntFromString, t.bigint), { steps: { 2: (old) => old } });
    const plan = await planRelease(options);
    const errors = await openStore(options).then(
      async (store) => (await store.close(), []),
      (error: Error) => [error],
    );
    const message = expect.stringMatching(/cannot be stored: v is 10+, and Avro holds 64 bits/);
    const refusal = { reason: 'MigratedRowInvalid', table: 'users', key: ['u1'], path: 'v', message };
    expect(errors).toMatchObject(codec === avro ? [refusal] : []);
    expect(plan.problems).toEqual(errors.map((one) => one.message));
  });

  it('needs a step that removes the stored fields that the shape lacks', async () => {
    const { read } = await logWith(optionFromNullable(User), O.some({ name: 'Ada', age: 36 }));
    await expect(read(maybe(User), { steps: { 2: (old) => old } })).rejects.toThrow('age');
    const steps = { 2: (old: { v: typeof ADA }) => ({ ...old, v: O.Functor.map(old.v, ({ name }) => ({ name })) }) };
    expect(await read(maybe(User), { steps })).toEqual([ADA, ADA]);
  });

  it('refuses a release that adds a required field, unless that has a default', async () => {
    const { optionsFor, read } = await logWith(maybe(User), ADA);
    const Aged = maybe(t.type({ name: t.string, age: t.number }));
    const refusal = { code: 'SchemaIncompatible', message: expect.stringMatching(/users: .*age.*event Seen: .*age/) };
    await expect(read(Aged)).rejects.toMatchObject(refusal);
    expect(JSON.stringify(await planRelease(optionsFor(Aged)))).toContain('v.value.age');
    const aged = O.some({ name: 'Ada', age: 0 });
    expect(await read(Aged, { fields: { 'v.value.age': { default: 0 } } })).toEqual([aged, aged]);
  });

  it('accepts a release that adds an optional field, which the plan lists', async () => {
    const { optionsFor, read } = await logWith(maybe(User), ADA);
    const Aged = maybe(t.type({ name: t.string, age: t.union([t.number, t.undefined]) }));
    expect(JSON.stringify(await planRelease(optionsFor(Aged)))).toContain('users.v.value.age');
    expect(await read(Aged)).toEqual([ADA, ADA]);
  });

  it('refuses a release that makes a string an Option, unless a step converts it', async () => {
    const { read } = await logWith(t.string, 'Ada');
    await expect(read(maybe(t.string))).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    const steps = { 2: (old: { v: string }) => ({ ...old, v: O.some(old.v) }) };
    expect(await read(maybe(t.string), { steps })).toEqual([O.some('Ada'), O.some('Ada')]);
  });

  it('is the input of a command, whose older entries need an upcast', () => {
    const tables = { users: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
    const machine = (input: t.Mixed, options: object = {}) =>
      createFsm({ tables, codec, commands: { echo: commandOn(tables)(input, (_tx, v) => v, options) } });
    const upcasts = { 1: { codec: optionFromNullable(User), to: t.identity } };
    const newer = machine(maybe(User), { version: 2, upcasts });
    const entries = [machine(optionFromNullable(User)).encode('echo', ADA), newer.encode('echo', ADA)];
    for (const [i, data] of entries.entries())
      expect(newer.apply({ index: i + 1, term: 1, data })).toMatchObject({ status: 'accepted', value: ADA });
    expect(errorOf(() => newer.encode('echo', O.some({ name: 'Ada', age: 36 }))).path).toBe('value.age');
  });
});
