import { option as O } from 'fp-ts';
import * as t from 'io-ts';
import {
  fromNullable,
  nonEmptyArray,
  option,
  optionFromNullable,
  readonlyNonEmptyArray,
  withValidate,
} from 'io-ts-types';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { eventDefinitionsOf } from '../../../../src/codecs/definitions/event.js';
import { currentSchema } from '../../../../src/codecs/evolution/current-schema.js';
import { schemaIncompatibilities } from '../../../../src/codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../../../src/codecs/evolution/schema-mapping.js';
import { Releases } from '../../../../src/codecs/schema-history/releases.js';
import { eventsOf } from '../../../../src/entries/fp.js';
import {
  checkCompatibility,
  event,
  planRelease,
  table,
  withShape,
  type LogPlan,
} from '../../../../src/entries/index.js';
import type { Row } from '../../../random/model/harness/store-types.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith, type Release } from '../../../support/stores/releases.js';

const parts = (props: t.Props, options?: object) => ({
  tables: { parts: table(t.strict({ id: t.string, ...props }), { primaryKey: 'id', ...options }) },
});
const all = rowsOf('parts');
const planOf = (release: Release, log: LogPlan) => planRelease({ tables: { other: rowsWith() }, ...release, log });
const SAFE = { problems: [], goingBack: 'safe', overlapping: 'safe' };

describe.each([false, true])('a new field whose codec decodes a missing value (snapshot: %s)', (savesSnapshots) => {
  const lot = optionFromNullable(t.string);
  const stored = async () => {
    const folder = releaseFolder(savesSnapshots);
    await folder.run(parts({}), put('parts', { id: 'a' }));
    return folder;
  };

  it.each<[string, t.Mixed, unknown, unknown]>([
    ['optionFromNullable', lot, O.none, O.some('x')],
    ['optionFromNullable with a shape', withShape(lot, option(t.string)), O.none, O.some('x')],
    ['fromNullable', fromNullable(t.string, 'none'), 'none', 'x'],
  ])('has that value in old rows, and survives a rollback: %s', async (_, codec, missing, given) => {
    const { run, log } = await stored();
    const next = parts({ lot: codec });
    expect(checkCompatibility(parts({}), next)).toEqual([]);
    expect(await planOf(next, log)).toMatchObject(SAFE);
    await run(next, put('parts', { id: 'b', lot: given }));
    await run(parts({}), put('parts', { id: 'b' }, { id: 'c' }));
    expect((await run(next, all)).map((row) => row['lot'])).toEqual([missing, given, missing]);
  });

  it('is filled in the lists of events, and for a later step', async () => {
    const { run } = releaseFolder(savesSnapshots);
    const received = (props: t.Props) => t.strict({ lines: t.array(t.strict({ qty: t.number, ...props })) });
    await run({ events: { Received: received({}) } }, emit('Received', { lines: [{ qty: 1 }] }));
    const lines = [{ qty: 1, lot: O.none }];
    expect(await run({ events: { Received: received({ lot }) } }, dataIn('s'))).toEqual([{ lines }]);
    const Received = event(t.strict({ json: t.string }), {
      migrate: { 2: (old: Row) => ({ json: JSON.stringify(old['lines']) }) },
    });
    const drop = ['Received.lines'];
    expect(await run({ events: { Received }, drop }, dataIn('s'))).toEqual([{ json: JSON.stringify(lines) }]);
  });

  it('prefers a default in `fields`', async () => {
    const { run } = await stored();
    const next = parts({ lot }, { fields: { lot: { default: O.some('old') } } });
    expect(await run(next, all)).toEqual([{ id: 'a', lot: O.some('old') }]);
  });

  it('needs a default if that value depends on the clock', async () => {
    const { run } = await stored();
    const at = withValidate(t.number, (value) => t.success(typeof value === 'number' ? value : Date.now()));
    await expect(run(parts({ at }))).rejects.toThrow('is required but missing');
    expect(await run(parts({ at }, { fields: { at: { default: 0 } } }), all)).toEqual([{ id: 'a', at: 0 }]);
  });

  it('does not hide a forgotten alias, or a field that a step forgets', async () => {
    const { run } = await stored();
    await run(parts({ lot }), put('parts', { id: 'a', lot: O.some('x') }));
    await expect(run(parts({ batch: lot }))).rejects.toMatchObject({ reason: 'NameUnaccounted' });
    const migrate = { parts: { 2: ({ id }: Row) => ({ id }) } };
    await expect(run({ ...parts({ lot }), migrate })).rejects.toMatchObject({ code: 'SchemaIncompatible' });
  });
});

describe.each([false, true])('an alias for an event type with a tag (streams as state: %s)', (streamsAsState) => {
  const member = (tag: string) => t.strict({ _tag: t.literal(tag), qty: t.number });
  const first = { streamsAsState, events: eventsOf(t.union([member('Received'), member('Taken')]), '_tag') };
  const renamed = (codec: t.Mixed, options?: object) => ({
    streamsAsState,
    events: { Received: member('Received'), Picked: event(codec, { aliases: ['Taken'], ...options }) },
  });
  const stored = async () => {
    const folder = releaseFolder(true);
    await folder.run(first, emit('Taken', { _tag: 'Taken', qty: 1 }));
    return folder;
  };
  const both = (_tag: string) => [1, 2].map((qty) => ({ _tag, qty }));

  it('renames the tag, also after a rollback', async () => {
    const { run, log } = await stored();
    const next = renamed(member('Picked'));
    expect(await planOf(next, log)).toMatchObject(SAFE);
    expect(await run(next, emit('Picked', { _tag: 'Picked', qty: 2 }), dataIn('s'))).toEqual(both('Picked'));
    expect(await run(first, dataIn('s'))).toEqual(both('Taken'));
  });

  it('renames the tag in the result of a step', async () => {
    const { run } = await stored();
    const next = renamed(member('Picked'), { migrate: { 2: (old: Row) => ({ ...old, qty: 5 }) } });
    expect(await run(next, dataIn('s'))).toEqual([{ _tag: 'Picked', qty: 5 }]);
  });

  it('leaves a field that allows both names, and refuses any other literal', async () => {
    const { run } = await stored();
    await expect(run(renamed(member('Other')), dataIn('s'))).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    const either = renamed(t.union([member('Picked'), member('Taken')]));
    expect(await run(either, dataIn('s'))).toEqual([{ _tag: 'Taken', qty: 1 }]);
  });
});

describe.each([false, true])('a number that becomes an integer (snapshot: %s)', (savesSnapshots) => {
  const [numbers, integers] = [parts({ qty: t.number }), parts({ qty: t.Int })];
  const refusal = { reason: 'CodecChanged', message: expect.stringMatching(/qty is .*never rounds/) };

  it('opens if all values fit, until an older release writes a fraction', async () => {
    const { run, log } = releaseFolder(savesSnapshots);
    await run(numbers, put('parts', { id: 'a', qty: 3 }, { id: 'b', qty: -0 }));
    const changes = [{ goingBack: 'limited', note: expect.stringContaining('if it writes a fraction') }];
    expect(await planOf(integers, log)).toMatchObject({ problems: [], changes });
    expect((await run(integers, put('parts', { id: 'c', qty: 4 }), all)).map(({ qty }) => qty)).toEqual([3, 0, 4]);
    await run(numbers, put('parts', { id: 'c', qty: 5 }));
    await run(integers);
    await run(numbers, put('parts', { id: 'c', qty: 1.5 }));
    await expect(run(integers)).rejects.toMatchObject(refusal);
    const migrate = { parts: { 2: (row: Row) => ({ ...row, qty: Math.ceil(Number(row['qty'])) }) } };
    expect((await run({ ...integers, migrate }, all)).map(({ qty }) => qty)).toEqual([3, 0, 2]);
  });

  it('is refused for a fraction in the retained past, also by the plan', async () => {
    const { run, log, bytes } = releaseFolder(savesSnapshots);
    await run(numbers, ...[1.5, 2, 3].map((qty) => put('parts', { id: 'a', qty })));
    const before = bytes();
    await expect(run(integers)).rejects.toMatchObject(refusal);
    expect(await planOf(integers, log)).toMatchObject({ goingBack: 'unsafe' });
    expect(bytes()).toBe(before);
  });

  it.each<[string, (qty: t.Mixed) => t.Mixed, (qty: number) => unknown]>([
    ['a nullable field', (qty) => t.union([qty, t.null]), (qty) => qty],
    ['a list', (qty) => t.array(qty), (qty) => [qty]],
    [
      'a union',
      (qty) => t.union([t.type({ t: t.literal('a') }), t.type({ t: t.literal('b'), qty })]),
      (qty) => ({ t: 'b', qty }),
    ],
  ])('is checked in old events, in %s', async (_, wrap, valueOf) => {
    const { run } = releaseFolder(savesSnapshots);
    const release = (qty: t.Mixed) => ({ events: { Counted: t.strict({ qty: wrap(qty) }) } });
    const count = (qty: number) => emit('Counted', { qty: valueOf(qty) });
    await run(release(t.number), count(1));
    expect(await run(release(t.Int), dataIn('s'))).toEqual([{ qty: valueOf(1) }]);
    await run(release(t.number), count(0.5), count(2), count(3));
    await expect(run(release(t.Int))).rejects.toThrow(/qty(\.0)? is .*never rounds/);
  });
});

it.each([1e300, Infinity, NaN])('refuses %s as an integer, which Avro could not store', async (qty) => {
  const { run } = releaseFolder();
  await run(parts({ qty: t.union([t.number, t.null]) }), put('parts', { id: 'a', qty }));
  await expect(run(parts({ qty: t.union([t.Int, t.null]) }))).rejects.toMatchObject({ reason: 'CodecChanged' });
});

it('keeps refusing these changes in the activations that memoir 0.13 has written', () => {
  const schemaOf = (events: object) => currentSchema({ definitions: new Map(), events: eventDefinitionsOf(events) });
  const written = schemaOf({ Taken: t.strict({ _tag: t.literal('Taken'), qty: t.number }) });
  const Picked = t.strict({ _tag: t.literal('Picked'), qty: t.Int, lot: optionFromNullable(t.string) });
  const next = schemaOf({ Picked: event(Picked, { aliases: ['Taken'] }) });
  const reasonsFor = (nodeRelease?: number) => {
    const releases = new Releases({ tables: next.tables, events: next.events, nodeRelease });
    releases.start([written]);
    return schemaIncompatibilities(SchemaMapping.of(written, { ...next, releases }));
  };
  expect(reasonsFor()).toEqual([]);
  expect(reasonsFor(2)).toEqual(['_tag', 'qty', 'lot'].map((name) => expect.stringContaining(`data.${name}:`)));
});

describe.each([false, true])('defaults and aliases in a list (snapshot: %s)', (savesSnapshots) => {
  const fields = { 'items.price': { aliases: ['cost'] }, 'items.tax': { default: 7 } };
  const [Old, New] = [t.type({ cost: t.number }), t.type({ price: t.number, tax: t.number })];
  const itemsIn = (rows: readonly Row[]) => rows.flatMap((row) => row['items']);

  it.each<[string, (item: t.Mixed) => t.Mixed]>([
    ['nonEmptyArray', nonEmptyArray],
    ['readonlyNonEmptyArray', readonlyNonEmptyArray],
    ['readonlyArray', t.readonlyArray],
    ['tuple', (item) => t.tuple([item])],
  ])('apply in a %s, also across a rollback and a patch', async (_, list) => {
    const { run, log } = releaseFolder(savesSnapshots);
    const [first, second] = [parts({ items: list(Old) }), parts({ items: list(New) }, { fields })];
    await run(first, put('parts', { id: 'a', items: [{ cost: 1 }] }));
    expect((await planOf(second, log)).problems).toEqual([]);
    await run(second, put('parts', { id: 'b', items: [{ price: 2, tax: 19 }] }));
    expect(itemsIn(await run(first, all))).toMatchObject([{ cost: 1 }, { cost: 2 }]);
    const patch = parts({ items: list(Old), note: t.union([t.string, t.undefined]) });
    await run({ ...patch, retired: ['parts.items.tax'] }, put('parts', { id: 'c', items: [{ cost: 3 }] }));
    const items = [7, 19, 7].map((tax, i) => ({ price: i + 1, tax }));
    expect(itemsIn(await run(second, all))).toEqual(items);
  });

  it.each(['item', 'item.value'])('apply inside an Option, with the path %s', async (path) => {
    const { run } = releaseFolder(savesSnapshots);
    const inner = { [`${path}.price`]: { aliases: ['cost'] }, [`${path}.tax`]: { default: 7 } };
    const rows = [O.some({ cost: 1 }), O.none].map((item, i) => ({ id: `${i}`, item }));
    await run(parts({ item: optionFromNullable(Old) }), put('parts', ...rows));
    const found = await run(parts({ item: optionFromNullable(New) }, { fields: inner }), all);
    expect(found.map((row) => row['item'])).toEqual([O.some({ price: 1, tax: 7 }), O.none]);
  });

  it('cannot be dropped inside a custom codec, unlike those of a list', async () => {
    const dropFrom = async (list: (item: t.Mixed) => t.Mixed) => {
      const { run } = releaseFolder(savesSnapshots);
      await run(parts({ items: list(New) }), put('parts', { id: 'a', items: [{ price: 1, tax: 7 }] }));
      return run({ ...parts({ items: list(t.strict({ price: t.number })) }), drop: ['parts.items.tax'] }, all);
    };
    await expect(dropFrom(nonEmptyArray)).rejects.toThrow('cannot see fields inside parts.items');
    expect(itemsIn(await dropFrom(t.array))).toEqual([{ price: 1 }]);
  });

  it('apply to the argument of a later step', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(parts({ items: nonEmptyArray(Old) }), put('parts', { id: 'a', items: [{ cost: 1 }] }));
    await run(parts({ items: nonEmptyArray(New) }, { fields }));
    const migrate = { parts: { 2: ({ id, items }: Row) => ({ id, item: (items as Row[])[0] }) } };
    expect(await run({ ...parts({ item: New }), migrate }, all)).toEqual([{ id: 'a', item: { price: 1, tax: 7 } }]);
  });

  it('leave an optional field absent if its writer knew the default', async () => {
    const { run } = releaseFolder(savesSnapshots);
    const items = z.tuple([z.looseObject({})], z.looseObject({}));
    const release = (others: z.ZodRawShape, options?: object) => ({
      tables: { parts: rowsWith({ items, ...others }, options) },
    });
    await run(release({}), put('parts', { id: 'a', items: [{ cost: 1 }] }));
    await run(release({}, { fields }), put('parts', { id: 'b', items: [{ price: 2 }] }));
    const later = release({ note: z.string().optional() }, { fields });
    expect(itemsIn(await run(later, all))).toEqual([{ price: 1, tax: 7 }, { price: 2 }]);
    expect(itemsIn(await run(release({}), all))).toMatchObject([{ cost: 1 }, { cost: 2 }]);
  });

  it('are suggested if the codec refuses old items', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(parts({ items: nonEmptyArray(Old) }), put('parts', { id: 'a', items: [{ cost: 1 }] }));
    await expect(run(parts({ items: nonEmptyArray(New) }))).rejects.toThrow('in the option `fields`');
  });
});
