import * as t from 'io-ts';
import { BigIntFromString, DateFromISOString, NonEmptyString, nonEmptyArray, optionFromNullable } from 'io-ts-types';
import { firstValueFrom } from 'rxjs';
import * as valibot from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import {
  createStore,
  event,
  json,
  openStore,
  planRelease,
  projection,
  readAt,
  readSnapshot,
  table,
  type Schema,
} from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { CUSTOM_CODECS, MARCH } from '../../../support/codecs/io-ts-types.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const ISO = MARCH.toISOString();
const REFUSAL = { code: 'SchemaIncompatible', reason: 'CodecChanged' };

/** The error of opening a store; undefined if it opens. */
const refusalOf = (options: object): Promise<Error | void> =>
  openStore(options as never).then(
    (store) => store.close(),
    (error: Error) => error,
  );

/** A log with one row and one event, both with this value in the field `v`. */
async function logWith(codec: t.Mixed, v: unknown, bytes = json, more: object = {}) {
  const dir = testFolder();
  const warnings: unknown[] = [];
  const optionsFor = (field: t.Mixed) => ({
    tables: { users: table(t.strict({ id: t.string, v: field }), { primaryKey: 'id' }) },
    events: { Seen: t.strict({ v: field }) },
    log: fileLog({ dir, codec: bytes }),
    onError: (error: unknown) => warnings.push(error),
    ...more,
  });
  await using store = await openStore(optionsFor(codec));
  await store.transact((tx) => {
    tx.users.insert({ id: 'u1', v });
    tx.emit('Seen', { v }, { stream: 'u1' });
  });
  return { optionsFor, warnings };
}

describe.each([json, avro])('a codec of io-ts-types, in $name', (bytes) => {
  it('has its values back at any depth, without a warning', async () => {
    const props = Object.fromEntries(CUSTOM_CODECS.map(([codec], i) => [`f${i}`, codec]));
    const flat = Object.fromEntries(CUSTOM_CODECS.map(([, value], i) => [`f${i}`, value]));
    const Flat = t.strict({ ...props, absent: t.union([t.string, t.undefined]) });
    const Deep = t.strict({ list: t.array(Flat), map: t.record(t.string, t.union([Flat, t.null])) });
    const v = { list: [flat], map: { a: flat, b: null } };
    const { optionsFor, warnings } = await logWith(Deep, v, bytes);
    await using store = await openStore(optionsFor(Deep));
    expect(store.now().users.get('u1')).toEqual({ id: 'u1', v });
    expect(await Array.fromAsync(store.stream('u1').read())).toMatchObject([{ data: { v } }]);
    expect(warnings).toEqual([]);
  });
});

describe('a codec that has changed', () => {
  const tagged = (at: t.Mixed) =>
    t.union([t.strict({ kind: t.literal('a'), at: t.string }), t.strict({ kind: t.literal('b'), at })]);
  const Namesake = new t.Type(nonEmptyArray(t.string).name, t.UnknownArray.is, t.success, t.identity);
  const Careless = new t.Type('Careless', (u): u is object => '_tag' in (u as object), t.success, t.identity);

  it.each<[string, t.Mixed, t.Mixed, unknown, string]>([
    ['a string to a date', t.string, DateFromISOString, ISO, 'v'],
    ['null to an option', t.union([t.string, t.null]), optionFromNullable(t.string), null, 'v'],
    ['an array to a non-empty one', t.array(t.string), nonEmptyArray(t.string), [], 'v'],
    ['a string to a non-empty one', t.string, NonEmptyString, '', 'v'],
    ['one custom codec to another', BigIntFromString, DateFromISOString, 1n, 'v'],
    [
      'a nested field',
      t.array(t.type({ at: t.string })),
      t.array(t.type({ at: DateFromISOString })),
      [{ at: ISO }],
      'v.0.at',
    ],
    ['a field of one branch', tagged(t.string), tagged(DateFromISOString), { kind: 'b', at: ISO }, 'v.at'],
    ['a predicate that throws', t.string, Careless, 'a', 'v'],
  ])('is refused by the plan and at opening, for %s', async (_, before, after, v, path) => {
    const { optionsFor } = await logWith(before, v);
    const [events, tables] = [optionsFor(after).events, optionsFor(after).tables];
    const ofEvent = await refusalOf({ ...optionsFor(before), events });
    expect(ofEvent).toMatchObject({ ...REFUSAL, path, event: 'Seen', offset: 1 });
    const ofRow = await refusalOf({ ...optionsFor(before), tables });
    expect(ofRow).toMatchObject({ ...REFUSAL, path, table: 'users', key: ['u1'] });
    expect(ofRow!.message).toContain('migrate: { users: { 2: (row) => ({ ...row, v: convert(row.v) }) } }');
    expect((await planRelease(optionsFor(after))).problems).toEqual([ofEvent!.message]);
  });

  it.each([
    ['changes', t.array(t.string)],
    ['stays', Namesake],
  ])('is refused for the last of many rows, if the stored schema %s', async (_, before) => {
    const { optionsFor } = await logWith(before, ['a']);
    const older = await openStore(optionsFor(before));
    await older.transact((tx) => {
      for (let i = 3000; i >= 0; i--) tx.users.insert({ id: `m${i}`, v: i === 0 ? [] : ['a'] });
    });
    await older.close();
    const options = optionsFor(nonEmptyArray(t.string));
    for (const readOnly of [true, false])
      expect(await refusalOf({ ...options, readOnly })).toMatchObject({ ...REFUSAL, key: ['m0'] });
  });

  it('is refused for an event that opening would not read', async () => {
    const { optionsFor } = await logWith(t.string, 'a', json, { keep: { batches: 1 }, retain: 'all' });
    const older = await openStore(optionsFor(t.string));
    for (const v of ['b', 'c', 'd']) await older.transact((tx) => tx.users.put({ id: 'u1', v }));
    await older.saveSnapshot();
    await older.close();
    const { events } = optionsFor(optionFromNullable(t.string));
    expect(await refusalOf({ ...optionsFor(t.string), events })).toMatchObject({ ...REFUSAL, offset: 1 });
  });

  it('is found by the plan for the last of many events', async () => {
    const { optionsFor } = await logWith(t.string, 'a');
    await using older = await openStore(optionsFor(t.string));
    await older.transact((tx) => {
      for (let i = 3000; i >= 0; i--) tx.emit('Seen', { v: i === 0 ? '' : 'a' });
    });
    const { problems } = await planRelease(optionsFor(NonEmptyString));
    expect(problems).toEqual([expect.stringContaining('the event Seen at offset 2')]);
  });

  it('is refused for a row that only the history has', async () => {
    const { optionsFor } = await logWith(t.string, ISO);
    const older = await openStore(optionsFor(t.string));
    await older.transact((tx) => tx.users.delete('u1'));
    await older.close();
    const { tables } = optionsFor(DateFromISOString);
    expect(await refusalOf({ ...optionsFor(t.string), tables })).toMatchObject({ ...REFUSAL, key: ['u1'], path: 'v' });
  });

  it('is refused for the table of a projection, until that is rebuilt', async () => {
    const { optionsFor } = await logWith(t.string, ISO);
    const options = optionsFor(t.string);
    const open = (codec: t.Mixed, at: unknown, version: number) => {
      const seen = projection({
        name: 'visits',
        version,
        sources: options.tables,
        tables: { seen: table(t.strict({ id: t.string, at: codec }), { primaryKey: 'id' }) },
        on: { changes: { users: (tx, { key }) => void tx.seen.put({ id: key, at }) } },
      });
      return refusalOf({ ...options, projections: [seen] });
    };
    await open(t.string, ISO, 1);
    const found = await open(DateFromISOString, MARCH, 1);
    expect(found).toMatchObject({ ...REFUSAL, table: 'seen', path: 'at' });
    expect(found!.message).toContain('Raise `version` of the projection visits');
    expect(await open(DateFromISOString, MARCH, 2)).toBeUndefined();
  });

  it("makes the plan report a limited rollback if the codec's name differs, even in a renamed field", async () => {
    const { optionsFor } = await logWith(DateFromISOString, MARCH);
    expect(await planRelease(optionsFor(DateFromISOString))).toMatchObject({ changes: [], goingBack: 'safe' });
    const nullable = t.union([DateFromISOString, t.null]);
    const users = table(t.strict({ id: t.string, w: nullable }), {
      primaryKey: 'id',
      fields: { w: { aliases: ['v'] } },
    });
    const { changes, goingBack } = await planRelease({ ...optionsFor(nullable), tables: { users } });
    expect(changes.map(({ description }) => description)).toEqual([
      'renames the field users.v to w',
      'changes the codec of Seen.v from DateFromISOString to (DateFromISOString | null)',
      'changes the codec of users.w from DateFromISOString to (DateFromISOString | null)',
    ]);
    expect(goingBack).toBe('limited');
  });

  it('opens if all stored values fit', async () => {
    const { optionsFor, warnings } = await logWith(t.array(t.string), ['a']);
    await using _ = await openStore(optionsFor(nonEmptyArray(t.string)));
    expect(warnings).toEqual([]);
  });

  it('opens once a step converts the values', async () => {
    const { optionsFor, warnings } = await logWith(t.string, ISO);
    const options = optionsFor(DateFromISOString);
    const steps = { 2: (row: { v: string | Date }) => ({ ...row, v: new Date(row.v) }) };
    const events = { Seen: event(options.events.Seen, { migrate: steps }) };
    await using store = await openStore({ ...options, events, migrate: { users: steps } });
    expect(store.now().users.get('u1')?.v).toEqual(MARCH);
    expect(warnings).toEqual([]);
  });

  it('is refused for an event in a snapshot with streams as state', async () => {
    const { optionsFor } = await logWith(t.string, ISO, json, { streamsAsState: true });
    await using older = await openStore(optionsFor(t.string));
    await older.transact((tx) => tx.users.delete('u1'));
    const snapshot = await readSnapshot(await older.snapshot().toBytes());
    const { log: _, ...options } = optionsFor(DateFromISOString);
    expect(() => createStore({ ...options, snapshot })).toThrow(expect.objectContaining({ ...REFUSAL, event: 'Seen' }));
  });
});

describe('a transform that a Standard Schema has gained', () => {
  const toDate = z.union([z.string(), z.date()]).transform((given) => new Date(given));

  async function reopen(v: z.ZodType, more: object = {}) {
    const { optionsFor } = await logWith(t.array(t.string), [ISO]);
    const users = table(z.object({ id: z.string(), v: z.array(v) }), { primaryKey: 'id' });
    return refusalOf({ ...optionsFor(t.array(t.string)), tables: { users }, ...more });
  }

  it('is refused if it gives a stored value another type, unless a step converts that', async () => {
    expect(await reopen(toDate)).toMatchObject({ ...REFUSAL, table: 'users', path: 'v.0' });
    const steps = { 2: (row: { v: string[] }) => ({ ...row, v: row.v.map((text) => new Date(text)) }) };
    expect(await reopen(toDate, { migrate: { users: steps } })).toBeUndefined();
  });

  it('is refused if the schema refuses the type of a stored value', async () => {
    const refusal = await reopen(z.union([z.looseObject({}), z.number()]));
    expect(refusal).toMatchObject({ ...REFUSAL, table: 'users', path: 'v.0' });
  });

  it('is accepted if the type stays, or if a check refuses the row', async () => {
    expect(await reopen(z.string().transform((text) => text.toLowerCase()))).toBeUndefined();
    expect(await reopen(z.string().max(1).transform(String))).toBeUndefined();
  });
});

describe('a stored value that is read after many that fit', () => {
  const NonEmpty = nonEmptyArray(t.string);
  /** Has the same stored shape and name, so the release stays the same. */
  const Lenient = new t.Type(NonEmpty.name, t.UnknownArray.is, t.success, t.identity);

  it('is refused for an event', async () => {
    const { optionsFor } = await logWith(Lenient, ['a']);
    const older = await openStore(optionsFor(Lenient));
    await older.transact((tx) => {
      for (let i = 3000; i >= 0; i--) tx.emit('Seen', { v: i === 0 ? [] : ['a'] }, { stream: 'u1' });
    });
    await older.close();
    expect(await refusalOf(optionsFor(NonEmpty))).toMatchObject({ ...REFUSAL, event: 'Seen', offset: 2, path: 'v' });
  });

  it('is refused for a row that was replaced', async () => {
    const { optionsFor } = await logWith(Lenient, ['a']);
    const older = await openStore(optionsFor(Lenient));
    const values = [...Array.from({ length: 1500 }, (_, i) => [`a${i}`]), [], ['a']];
    await Promise.all(values.map((v) => older.transact((tx) => tx.users.put({ id: 'u1', v }))));
    await older.close();
    expect((await refusalOf(optionsFor(NonEmpty)))?.message).toContain('the row "u1" of users before batch 1503');
  });
});

describe('a row of the past, whose replacement is not read', () => {
  /** The row u2 has an empty string from batch 2 until batch 200. There is a snapshot every 100 batches. */
  async function reopened() {
    const { optionsFor } = await logWith(t.string, 'a', json, { keep: { batches: 1 }, retain: 'all' });
    const older = await openStore(optionsFor(t.string));
    for (let offset = 2; offset <= 300; offset++) {
      const row = offset === 2 ? { id: 'u2', v: '' } : { id: offset === 200 ? 'u2' : 'u1', v: `a${offset}` };
      await older.transact((tx) => tx.users.put(row));
      if (offset % 100 === 0) await older.saveSnapshot();
    }
    await older.close();
    return openStore(optionsFor(NonEmptyString));
  }

  it('fails the read of the batch that wrote it', async () => {
    await using store = await reopened();
    await expect(firstValueFrom(store.changes({ from: 2 }))).rejects.toMatchObject({ ...REFUSAL, key: ['u2'] });
  });

  it('fails the read of an older snapshot', async () => {
    await using store = await reopened();
    const past = readAt(store, 100, (db) => [...db.users.scan()]);
    await expect(past).rejects.toMatchObject({ ...REFUSAL, key: ['u2'] });
    await expect(async () => (await store.asOf(100)).users.get('u2')).rejects.toThrow(
      expect.objectContaining({ ...REFUSAL, key: ['u2'] }),
    );
  });
});

describe('a custom type of a Standard Schema', () => {
  const isOption = optionFromNullable(t.string).is;
  const ofZod = (v: z.ZodType) => (more: object) => z.object({ ...more, v });
  const inValibot = (more: object) =>
    valibot.object({ ...('id' in more && { id: valibot.string() }), v: valibot.array(valibot.custom(isOption)) });

  /** The errors of opening with the schema for the table, and for the event. */
  async function reopen(schemaOf: (more: object) => Schema, stored: unknown) {
    const tables = { users: table(schemaOf({ id: z.string() }) as never, { primaryKey: 'id' as never }) };
    const steps = { 2: t.identity };
    const events = { Seen: event(schemaOf({}), { migrate: steps }) };
    const refusalWith = async (changed: object) =>
      refusalOf({ ...(await logWith(t.unknown, stored)).optionsFor(t.unknown), ...changed });
    return { ofRow: await refusalWith({ tables, migrate: { users: steps } }), ofEvent: await refusalWith({ events }) };
  }

  it.each([
    ['Zod', ofZod(z.array(z.custom(isOption)))],
    ['Zod, with a refinement', ofZod(z.array(z.custom(isOption).refine(() => true)))],
    ['Valibot', inValibot],
  ])('is checked in rows and events: %s', async (_, schemaOf) => {
    expect(await reopen(schemaOf, [{ _tag: 'None' }])).toEqual({});
    expect(await reopen(schemaOf, ['ada'])).toMatchObject({
      ofRow: { ...REFUSAL, table: 'users', path: 'v.0' },
      ofEvent: { ...REFUSAL, event: 'Seen', path: 'v.0' },
    });
  });

  it('is not checked if it is the input of a transform, or a class', async () => {
    const either = z.custom<string>((v) => typeof v === 'string').transform((text) => text.length);
    expect(await reopen(ofZod(z.union([either, z.number()])), 3)).toEqual({});
    expect((await reopen(ofZod(z.instanceof(Buffer)), new Uint8Array(1))).ofEvent).toBeUndefined();
  });
});
