import { type } from 'arktype';
import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { bytes, createStore, readSnapshot, schedule, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { olderRules } from '../../../support/stores/older-rules.js';
import { LedgerFolder } from '../../../support/stores/ledger.js';

const Note = t.strict({ id: t.number, value: t.unknown });
const definitions = { tables: { notes: table(Note, { primaryKey: 'id' }) }, events: { Noted: Note } };
const note = (value: unknown) => ({ id: 1, value });
const LONG = 'n'.repeat(4097);
const LARGE = 'x'.repeat(2 ** 20);

/** A list of 25 million numbers that takes no memory, and throws if its elements are listed or read. */
const hugeList = new Proxy([], {
  get(target, name) {
    if (name === 'length') return 25_000_000;
    if (name === '0') throw new Error('an element was read');
    return Reflect.get(target, name) as unknown;
  },
});

/** Small in memory, and a terabyte as a tree. */
const shared = Array.from({ length: 1000 }).fill(Array.from({ length: 1000 }).fill(LARGE));

const HUGE: readonly (readonly [string, object, unknown])[] = [
  ['a list', t.strict({ id: t.number, value: t.array(t.number) }), hugeList],
  ['a list in unknown data', Note, { list: hugeList }],
  ['a list of Zod', z.object({ id: z.number(), value: z.array(z.number()) }), hugeList],
  ['a list of Valibot', v.object({ id: v.number(), value: v.array(v.number()) }), hugeList],
  ['shared texts', t.strict({ id: t.number, value: t.array(t.array(t.string)) }), shared],
  ['a key', t.strict({ id: t.number, value: t.record(t.string, t.number) }), { [LARGE.repeat(9)]: 1 }],
  ['a key of Zod', z.object({ id: z.number(), value: z.record(z.string(), z.number()) }), { [LARGE.repeat(9)]: 1 }],
  ['bytes', t.strict({ id: t.number, value: bytes }), new Uint8Array(9 << 20)],
  ['a bigint', t.strict({ id: t.number, value: t.bigint }), 1n << (9n << 23n)],
];

describe('the limits of input', () => {
  it.each(HUGE)('refuses a row or an event with %s of a huge size before it is copied', (_, schema, value) => {
    const Row = schema as typeof Note;
    const store = createStore({ tables: { notes: table(Row, { primaryKey: 'id' }) }, events: { Noted: Row } });
    const refusal = { code: 'RowTooLarge', message: expect.stringContaining('far larger') as unknown };
    expect(errorOf(() => store.transact((tx) => tx.notes.put(note(value))))).toMatchObject(refusal);
    expect(errorOf(() => store.transact((tx) => tx.emit('Noted', note(value))))).toMatchObject(refusal);
  });

  it('refuses huge patches, meta, inputs and timers', () => {
    const store = createStore(definitions);
    store.transact((tx) => tx.notes.put(note(1)));
    const codeOf = (body: Parameters<typeof store.transact>[0], options = {}) =>
      errorOf(() => store.transact(body, options)).code;
    const huge = { value: hugeList };
    expect(codeOf((tx) => tx.notes.update(1, huge))).toBe('RowTooLarge');
    expect(codeOf(() => {}, { meta: huge })).toBe('MetaInvalid');
    expect(codeOf(() => {}, { id: 'a', input: huge })).toBe('BatchTooLarge');
    expect(codeOf((tx) => schedule(tx, 'Noted', note(1), { at: new Date(), meta: huge }))).toBe('RowTooLarge');
    expect(codeOf((tx) => schedule(tx, 'Noted', note(hugeList), { at: new Date() }))).toBe('RowTooLarge');
  });
});

type Store = ReturnType<typeof createStore<typeof definitions.tables, typeof definitions.events>>;
const storeWith = (options: object) => createStore({ ...definitions, ...options });

const NAMES: readonly (readonly [string, (store: Store, name: string) => unknown])[] = [
  ['a transaction', (store, id) => store.transact(() => {}, { id })],
  ['a stream', (store, stream) => store.transact((tx) => tx.emit('Noted', note(1), { stream }))],
  ['a sequence', (store, name) => store.transact((tx) => tx.nextId(name))],
];

describe.each(NAMES)('the name of %s', (_, use) => {
  it('has at most 4,096 characters', () => {
    const store = storeWith({});
    use(store, LONG.slice(1));
    expect(errorOf(() => use(store, LONG))).toMatchObject({ code: 'OptionInvalid', limit: 4096, actual: 4097 });
  });

  it('may be longer under the rules of version 0', () => {
    expect(() => use(storeWith(olderRules({})), LONG)).not.toThrow();
  });
});

it('keeps using long names and large events that are stored', async () => {
  const old = storeWith(olderRules({}));
  old.transact((tx) => [tx.nextId(LONG), tx.emit('Noted', note(LARGE), { stream: LONG })], { meta: { LARGE } });
  const store = storeWith({ snapshot: await readSnapshot(await old.snapshot().toBytes()) });
  const { result } = store.transact((tx) => [tx.nextId(LONG), tx.emit('Noted', note(1), { stream: LONG }).position]);
  expect(result).toEqual([2, 2]);
});

describe.each<[string, string, (store: Store, text: string) => unknown]>([
  ['an event', 'RowTooLarge', (store, text) => store.transact((tx) => tx.emit('Noted', note(text)))],
  ['meta', 'MetaInvalid', (store, text) => store.transact(() => {}, { meta: { text } })],
])('%s', (_, code, write) => {
  it('has at most 1 MiB, whatever lower limit rows have', () => {
    const store = storeWith({ rowBytesMax: 100 });
    write(store, LARGE.slice(100));
    expect(errorOf(() => write(store, LARGE))).toMatchObject({ code, limit: 2 ** 20 });
  });

  it.each([{ rowBytesMax: 2 ** 24 }, olderRules({})])(
    'may be larger with a raised limit, or in version 0',
    (options) => {
      expect(() => write(storeWith(options), LARGE.repeat(9))).not.toThrow();
    },
  );
});

it('refuses a long name of a new subscription', async () => {
  const store = await new LedgerFolder().open({ environment: 'test' });
  const first = async () => firstValueFrom(store.changes({ name: LONG, from: 1 }));
  await expect(first()).rejects.toMatchObject({ code: 'OptionInvalid', path: 'name', limit: 4096 });
  await store.close();
});

it('refuses the huge input of a command before it is encoded', () => {
  const fsm = createFsm({
    tables: definitions.tables,
    commands: { put: commandOn(definitions.tables)(Note, () => {}) },
  });
  expect(errorOf(() => fsm.encode('put', note(hugeList))).code).toBe('BatchTooLarge');
});

describe('the keys of a value', () => {
  const keyed = { [LARGE]: 1 };
  const Counts = t.record(t.string, t.number);

  it.each<[string, t.Mixed, unknown]>([
    ['a record', Counts, keyed],
    ['unknown data', t.unknown, [{ inner: keyed }]],
    [
      'nested records',
      t.array(t.union([t.null, t.tuple([t.number, t.record(t.string, Counts)])])),
      [null, [1, { keyed }]],
    ],
  ])('count in %s of a row or an event, except in version 0', (_, codec, value) => {
    const Row = t.strict({ id: t.number, value: codec }) as unknown as typeof Note;
    const own = { tables: { notes: table(Row, { primaryKey: 'id' }) }, events: { Noted: Row } };
    const store = storeWith(own);
    expect(errorOf(() => store.transact((tx) => tx.notes.put(note(value)))).code).toBe('RowTooLarge');
    expect(errorOf(() => store.transact((tx) => tx.emit('Noted', note(value)))).code).toBe('RowTooLarge');
    const old = storeWith({ ...own, ...olderRules({}), rowBytesMax: 1000, batchBytesMax: 1000 });
    expect(old.transact((tx) => [tx.notes.put(note(value)), tx.emit('Noted', note(value))]).offset).toBe(1);
  });

  it('count in meta, except in version 0', () => {
    expect(errorOf(() => storeWith({}).transact(() => {}, { meta: keyed })).code).toBe('MetaInvalid');
    expect(() => storeWith(olderRules({})).transact(() => {}, { meta: keyed })).not.toThrow();
  });
});

it('transforms a large value once, even if the schema modifies its input', () => {
  const toCents = (line: unknown) => Object.assign(line as object, { sum: (line as { sum: number }).sum * 100 });
  const Lines = z.array(z.preprocess(toCents, z.object({ sum: z.number().max(100) })));
  const store = createStore({ events: { Imported: z.object({ pages: z.array(Lines) }) } });
  const pages = [Array.from({ length: 20_000 }, () => ({ sum: 1 }))];
  const { events } = store.transact((tx) => void tx.emit('Imported', { pages }));
  expect(new Set(events[0]!.data.pages[0]!.map(({ sum }) => sum))).toEqual(new Set([100]));
});

describe('a large value with invalid items', () => {
  const texts = Array.from({ length: 50_000 }, (_, i) => (i < 7 ? 'a' : ''));
  const Tagged = z.discriminatedUnion('is', [
    z.object({ is: z.literal('a') }),
    z.object({ is: z.literal('b'), list: z.array(z.string().min(1)) }),
  ]);
  const ofZod = (value: z.ZodType) => z.object({ id: z.number(), value });

  it.each<[string, object, unknown]>([
    ['value.0', ofZod(z.array(z.number())), texts],
    ['value.0.7', ofZod(z.array(z.array(z.string().min(1))).nullable()), [texts]],
    ['value.7', ofZod(z.record(z.string(), z.string().min(1))), Object.fromEntries(texts.entries())],
    ['value.7', ofZod(z.union([z.string(), z.array(z.string().min(1))])), texts],
    ['', type({ id: 'number', value: 'number[]' }), texts],
    ['value.list.7', ofZod(Tagged), { is: 'b', list: texts }],
    ['value.7', v.object({ id: v.number(), value: v.array(v.pipe(v.string(), v.minLength(1))) }), texts],
  ])('has one issue, at %s, as a row, an event and an input', (path, schema, value) => {
    const Row = schema as typeof Note;
    const tables = { notes: table(Row, { primaryKey: 'id' }) };
    const store = createStore({ tables, events: { Noted: Row } });
    const fsm = createFsm({ tables, commands: { put: commandOn(tables)(Row, () => {}) } });
    const errors = [
      errorOf(() => store.transact((tx) => tx.notes.put(note(value)))),
      errorOf(() => store.transact((tx) => tx.emit('Noted', note(value)))),
      errorOf(() => fsm.encode('put', note(value))),
    ];
    for (const error of errors) expect([error.path, error.message.split('is invalid').length]).toEqual([path, 2]);
  });

  it('is refused if no member of a union accepts it, and accepted if one does', () => {
    const emit = (last: z.ZodType) =>
      createStore({ events: { Noted: ofZod(z.union([z.array(z.number()), z.array(last)])) } }).transact((tx) =>
        tx.emit('Noted', note(texts) as never),
      );
    expect(errorOf(() => emit(z.boolean())).message).toContain('value is invalid: no member of the union accepts it');
    expect(emit(z.string()).result.data).toEqual(note(texts));
  });

  it('is accepted if ArkType completes and transforms it', () => {
    const Noted = type({ id: 'number = 1', value: type('string.trim').to('string < 2').array() });
    const value = texts.map((text) => ` ${text} `);
    const { result } = createStore({ events: { Noted } }).transact((tx) => tx.emit('Noted', { value }));
    expect(result.data).toEqual(note(texts));
  });

  it('is accepted if its schema repairs them', () => {
    const Row = ofZod(z.array(z.number()).catch([]));
    const store = createStore({ events: { Noted: Row } });
    expect(store.transact((tx) => tx.emit('Noted', note(texts))).result.data).toEqual(note([]));
  });
});
