import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect } from 'vitest';

import type { ByteCodec } from '../../../src/codecs/schema/byte-codec.js';
import { currentSchema, type CurrentSchema } from '../../../src/codecs/evolution/current-schema.js';
import { equalPlain } from '../../../src/codecs/values/equality.js';
import { eventDefinitionsOf } from '../../../src/codecs/definitions/event.js';
import { ValueError } from '../../../src/codecs/bytes/value-error.js';
import { migratingReaders } from '../../../src/codecs/evolution/schema-readers.js';
import { bytes, date } from '../../../src/codecs/values/date-and-bytes.js';
import { definitionOf } from '../../../src/codecs/definitions/table.js';
import { createStore, MemoirError, table, type Events, type Table, type Tables } from '../../../src/entries/index.js';
import { BatchDecoder } from '../../../src/log/format/batch-coder.js';
import { batchFormat } from '../../../src/log/format/batch-schema.js';
import type { AnyBatch, AnyChange, AnyEvent } from '../../../src/log/batch.js';
import { canGenerate, selectedIn, selections } from './selections.js';
import { plain, samples, texts, type Sample } from './random-codecs.js';
import { objectsOfClasses } from './row-codec-properties.js';
import { olderRules } from '../stores/older-rules.js';
import { runs } from '../setup/runs.js';

// Properties of encoded batches with every `ByteCodec`, tested with random transactions on tables with random codecs.

/** The tables of a transaction, by name and without their types. */
interface AnyTables {
  readonly [name: string]: { put(row: unknown): unknown; delete(key: unknown): unknown };
}
interface AnyTransaction {
  nextId(name: string): number;
  emit(type: string, data: unknown, options: { readonly stream?: string }): unknown;
}

const dated = t.strict({ day: date, n: t.Int, blob: bytes });

const statement = (values: fc.Arbitrary<unknown>): fc.Arbitrary<(tx: AnyTables & AnyTransaction) => unknown> => {
  const id = fc.oneof(fc.constantFrom('a', 'b', 'c'), texts);
  const day = fc.constantFrom(new Date(0), new Date(-1), new Date(8.64e15));
  const n = fc.constantFrom(0, -0, 7, 2 ** 53 - 1, -(2 ** 53) + 1);
  return fc.oneof(
    {
      weight: 4,
      arbitrary: fc.tuple(id, values).map(
        ([key, v]) =>
          (tx: AnyTables) =>
            tx['plain']!.put({ id: key, v }),
      ),
    },
    { weight: 1, arbitrary: id.map((key) => (tx: AnyTables) => tx['plain']!.delete(key)) },
    { weight: 1, arbitrary: id.map((key) => (tx: AnyTables) => tx['gone']!.put({ id: key })) },
    {
      weight: 2,
      arbitrary: fc
        .record({ day, n, blob: fc.uint8Array({ maxLength: 5 }) })
        .map((row) => (tx: AnyTables) => tx['events']!.put(row)),
    },
    { weight: 1, arbitrary: fc.tuple(day, n).map((key) => (tx: AnyTables) => tx['events']!.delete(key)) },
    { weight: 1, arbitrary: texts.map((name) => (tx: AnyTransaction) => tx.nextId(name)) },
    {
      weight: 2,
      arbitrary: fc
        .tuple(fc.constantFrom('Happened', 'Gone'), id, values, fc.constantFrom(undefined, 's', '__proto__'))
        .map(
          ([type, key, v, stream]) =>
            (tx: AnyTransaction) =>
              tx.emit(type, { id: key, ...(type === 'Happened' && { v }) }, stream === undefined ? {} : { stream }),
        ),
    },
  );
};

interface Given {
  readonly sample: Sample;
  readonly all: readonly { run: readonly ((tx: never) => unknown)[]; meta: object; id: string | undefined }[];
}

const given: fc.Arbitrary<Given> = samples.chain((sample) =>
  fc.record({
    sample: fc.constant(sample),
    all: fc.array(
      fc.record({
        run: fc.array(statement(sample.values), { maxLength: 5 }),
        meta: fc.oneof(fc.constant({}), fc.dictionary(texts, plain, { maxKeys: 3 })),
        id: fc.oneof(fc.constant(undefined), texts),
      }),
      { minLength: 1, maxLength: 5 },
    ),
  }),
);

const schemaOfTables = (tables: Tables, events: Events): CurrentSchema =>
  currentSchema({
    definitions: new Map(Object.entries(tables).map(([name, made]) => [name, definitionOf(name, made)])),
    events: eventDefinitionsOf(events),
  });

/** Event types, one of them with the given data. */
const eventsOf = (data: t.Mixed): Events => ({ Happened: data, Gone: t.strict({ id: t.string }) });

/** The tables, one of them with the given rows; undefined if their codec cannot be encoded. */
function tablesOf(row: t.Mixed): Tables | undefined {
  try {
    return {
      plain: table(row as never, { primaryKey: 'id' }) as unknown as Table,
      events: table(dated, { primaryKey: ['day', 'n'] }) as unknown as Table,
      gone: table(t.strict({ id: t.string }), { primaryKey: 'id' }) as unknown as Table,
    };
  } catch (error) {
    if (error instanceof MemoirError) return undefined;
    throw error;
  }
}

/** The batches of the given transactions. Rejected transactions have none. */
function batchesOf(tables: Tables, events: Events, { all }: Given): readonly AnyBatch[] {
  // The rules of version 1 return the values as they are stored, without the keys that their codecs require.
  const store = createStore({ tables, events, ...olderRules({ version: 1 }) });
  for (const { run, meta, id } of all) {
    const body = (tx: unknown): void => {
      for (const act of run) act(tx as never);
    };
    try {
      store.transact(body as never, (id === undefined ? { meta } : { meta, id }) as never);
    } catch (error) {
      if (!(error instanceof MemoirError)) throw error;
      expect(['RowInvalid', 'EventInvalid', 'KeyInvalid', 'OptionInvalid', 'MetaInvalid', 'UnknownField']).toContain(
        error.code,
      );
    }
  }
  return Array.from({ length: store.head }, (_, i) => store.batch(i + 1) as unknown as AnyBatch);
}

const equal = (a: unknown, b: unknown): boolean => a === b || (a !== undefined && b !== undefined && equalPlain(a, b));

function equalChanges(a: AnyChange, b: AnyChange): boolean {
  return (
    a.table === b.table &&
    a.kind === b.kind &&
    equal([a.key], [b.key]) &&
    equal(a.before, b.before) &&
    equal(a.after, b.after)
  );
}

function equalEvents(a: AnyEvent, b: AnyEvent): boolean {
  return a.type === b.type && a.stream === b.stream && a.position === b.position && equal(a.data, b.data);
}

/** Compares two batches, including the signs of zeros and the prototypes. */
function expectBatch(read: AnyBatch, expected: AnyBatch): void {
  const isSame =
    Object.keys(read).sort().join() === Object.keys(expected).sort().join() &&
    [read.offset, read.at, read.id].join() === [expected.offset, expected.at, expected.id].join() &&
    equal(read.meta, expected.meta) &&
    equal(read.sequences, expected.sequences) &&
    read.changes.length === expected.changes.length &&
    read.changes.every((change, i) => equalChanges(change, expected.changes[i]!)) &&
    read.events.length === expected.events.length &&
    read.events.every((one, i) => equalEvents(one, expected.events[i]!));
  if (!isSame) expect(read).toStrictEqual(expected);
  expect(isSame).toBe(true);
  expect(objectsOfClasses(read)).toEqual([]);
}

/** Decoded batches equal the encoded ones, and equal batches have equal bytes. */
export async function checkBatchRoundTrip(codec: ByteCodec): Promise<void> {
  await fc.assert(
    fc.property(given, (one) => {
      const row = t.type({ id: t.string, v: one.sample.codec });
      const [tables, events] = [tablesOf(row), eventsOf(row)];
      if (tables === undefined) return;
      const schema = schemaOfTables(tables, events);
      const [{ encoder }, again] = [batchFormat(codec, schema), batchFormat(codec, schema)];
      const batches = batchesOf(tables, events, one);
      const bodies = batches.map((batch) => encoder.encode(batch));
      const reader = new BatchDecoder(migratingReaders(codec, schema, schema, 'the log'));
      for (const [i, batch] of batches.entries()) {
        const read = reader.decode(bodies[i]!);
        expectBatch(read, batch);
        expect(again.encoder.encode(read)).toEqual(bodies[i]);
      }
    }),
    { numRuns: runs(60) },
  );
}

/** The selected parts of a batch are those of the whole batch, also if its bytes were changed. */
export async function checkSelectedParts(codec: ByteCodec): Promise<void> {
  const selected = selections(['plain', 'events', 'gone'], ['Happened', 'Gone']);
  let count = 0;
  let declined = 0;
  await fc.assert(
    fc.property(given, selected, fc.nat(), fc.nat(255), (one, selection, at, byte) => {
      const row = t.type({ id: t.string, v: one.sample.codec });
      const tables = tablesOf(row);
      if (tables === undefined) return;
      const { encoder, decoder, selective } = batchFormat(codec, schemaOfTables(tables, eventsOf(row)));
      for (const batch of batchesOf(tables, eventsOf(row), one)) {
        const body = encoder.encode(batch);
        const read = selective.decode(body, selection);
        count++;
        if (read === undefined) declined++;
        else expectBatch(selectedIn(read, selection), selectedIn(batch, selection));
        expect(read?.events.filter(({ type }) => !selection.events.includes(type)) ?? []).toEqual([]);
        expect(read?.changes.filter((change) => selection.tables?.includes(change.table) === false) ?? []).toEqual([]);
        expect(selective.decode(body.subarray(0, at % body.length), selection)).toBeUndefined();
        body[at % body.length] = byte;
        const part = selective.decode(body, selection);
        const whole = unlessDamaged(() => decoder.decode(body));
        if (part && whole) expectBatch(selectedIn(part, selection), selectedIn(whole, selection));
      }
    }),
    { numRuns: runs(60) },
  );
  if (canGenerate) expect(declined).toBeLessThan(count / 20);
  else expect(declined).toBe(count);
}

function unlessDamaged(decode: () => AnyBatch): AnyBatch | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}

/** Truncated or changed bytes decode to a batch, or fail with `Damaged`. */
export async function checkDamagedBatches(codec: ByteCodec): Promise<void> {
  const change = fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0xff, 0x80, 0xfe, 0, 1)));
  await fc.assert(
    fc.property(given, fc.array(change, { maxLength: 9 }), fc.nat(), (one, changes, cut) => {
      const row = t.type({ id: t.string, v: one.sample.codec });
      const [tables, events] = [tablesOf(row), eventsOf(row)];
      if (tables === undefined) return;
      const schema = schemaOfTables(tables, events);
      const { encoder } = batchFormat(codec, schema);
      const reader = new BatchDecoder(migratingReaders(codec, schema, schema, 'the log'));
      for (const batch of batchesOf(tables, events, one)) {
        const body = encoder.encode(batch);
        for (const [at, byte] of changes) body[at % body.length] = byte;
        const length = body.length - (cut % 3 === 0 ? cut % (body.length + 1) : 0);
        try {
          expect(objectsOfClasses(reader.decode(body.subarray(0, length)))).toEqual([]);
        } catch (error) {
          if (!(error instanceof ValueError)) throw error;
          expect(error.code).toBe('Damaged');
        }
      }
    }),
    { numRuns: runs(60) },
  );
}

/** After fields, tables and event types were added and removed, old batches decode to rows of the new schema. */
export async function checkBatchesAfterSchemaChange(codec: ByteCodec): Promise<void> {
  await fc.assert(
    fc.property(given, samples, (one, { codec: added }) => {
      const row = t.type({ id: t.string, v: one.sample.codec });
      const [tables, events] = [tablesOf(row), eventsOf(row)];
      const rowNow = t.intersection([t.strict({ id: t.string }), t.partial({ added })]);
      const now = tablesOf(rowNow);
      if (tables === undefined || now === undefined) return;
      const { gone: _, ...kept } = now;
      const schema = schemaOfTables(tables, events);
      const current = schemaOfTables({ ...kept, zebra: tables['gone']! }, { Happened: rowNow, Zebra: t.strict({}) });
      const { encoder } = batchFormat(codec, schema);
      const readings = migratingReaders(codec, schema, current, 'the log');
      const bare = (of: AnyChange['after']) => of && { id: of['id'] };
      for (const batch of batchesOf(tables, events, one)) {
        const changes = batch.changes
          .filter((change) => change.table !== 'gone')
          .map((change) =>
            change.table === 'plain' ? { ...change, before: bare(change.before), after: bare(change.after) } : change,
          );
        const remaining = batch.events.filter(({ type }) => type !== 'Gone');
        const passed: unknown[] = [];
        const reader = new BatchDecoder(readings, {
          skipEvent: ({ stream, position }) => void passed.push({ stream, position }),
          changeUnknown: ({ asWritten }) => expect(asWritten.schema.name).toBe('gone'),
        });
        const bareEvents = remaining.map((event) => ({ ...event, data: bare(event.data)! }));
        expectBatch(reader.decode(encoder.encode(batch)), { ...batch, changes, events: bareEvents });
        const gone = batch.events.filter(({ type, stream }) => type === 'Gone' && stream !== undefined);
        expect(passed).toEqual(gone.map(({ stream, position }) => ({ stream, position })));
      }
    }),
    { numRuns: runs(40) },
  );
}
