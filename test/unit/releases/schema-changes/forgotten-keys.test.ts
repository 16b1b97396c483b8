import { either as E, option as O } from 'fp-ts';
import * as t from 'io-ts';
import { nonEmptyArray, optionFromNullable } from 'io-ts-types';
import { describe, expect, it } from 'vitest';

import { event, table } from '../../../../src/entries/index.js';
import type { Row } from '../../../random/model/harness/store-types.js';
import { emit, put, releaseFolder, rowsOf } from '../../../support/stores/releases.js';

type Change = (lines: Row[]) => unknown;

const Note = t.union([t.string, t.undefined]);
const Line = t.strict({ price: t.number, note: Note });
const Lines = nonEmptyArray(Line);
const orders = (fields: t.Props, options: object = {}) => ({
  tables: { orders: table(t.strict({ id: t.string, ...fields }), { primaryKey: 'id', ...options }) },
});
const onLines = (change: Change) => (row: Row) => ({ ...row, lines: change(row['lines'] as Row[]) });
const steps = (...changes: Change[]) => ({
  migrate: { orders: Object.fromEntries(changes.map((change, i) => [i + 2, onLines(change)])) },
});
const leftOut = (name: string) => ({
  reason: 'NameUnaccounted',
  message: expect.stringContaining(`the field ${name} is stored inside a custom codec, but the new \`migrate\` step`),
});
const all = rowsOf('orders');
const first = orders({ lines: Lines });
const gift = { price: 100, note: 'gift' };
const bare = { price: 1, note: undefined };
const forget: Change = (lines) => lines.map(({ price }) => ({ price }));
const inCents = (line: Row) => ({ ...line, price: Number(line['price']) * 100 });

async function stored(release = first, lines: unknown = [gift, bare]) {
  const { run } = releaseFolder();
  await run(release, put('orders', { id: 'a', lines }));
  return run;
}

describe('a new step over plain data', () => {
  it.each<[string, Change[]]>([
    ['forgets a field', [forget]],
    ['also filters the list', [(lines) => forget(lines.slice(0, 1).map(inCents))]],
    ['also adds a complete item', [(lines) => [...(forget(lines) as Row[]), bare]]],
    ['comes before another new step', [forget, (lines) => lines]],
  ])('is refused if it %s', async (_, changes) => {
    const run = await stored();
    await expect(run({ ...first, ...steps(...changes) })).rejects.toMatchObject(leftOut('orders.lines.note'));
    expect(await run(first, all)).toEqual([{ id: 'a', lines: [gift, bare] }]);
  });

  it.each<[string, Change]>([
    ['passes the field on', (lines) => lines.map(inCents)],
    ['clears it', (lines) => lines.map(({ price }) => ({ price, note: undefined }))],
    ['clears it where it is set', (lines) => lines.map((one) => (one['note'] ? { ...one, note: undefined } : one))],
    ['filters the list', (lines) => lines.slice(1).map(inCents)],
    ['filters by the field', (lines) => lines.filter(({ note }) => note === undefined)],
    ['reorders the list', (lines) => lines.toReversed().map(inCents)],
    ['adds an item without the key', (lines) => [{ price: 0 }, ...lines]],
  ])('is accepted if it %s', async (_, change) => {
    const run = await stored();
    expect(await run({ ...first, ...steps(change) }, all)).toEqual([{ id: 'a', lines: change([gift, bare]) }]);
  });

  it('is accepted if the field has no values, or the release removes it', async () => {
    const run = await stored(first, [bare]);
    expect(await run({ ...first, ...steps(forget) }, all)).toEqual([{ id: 'a', lines: [bare] }]);
    const removing = { ...orders({ lines: nonEmptyArray(t.strict({ price: t.number })) }), ...steps(forget) };
    expect(await (await stored(first, [gift]))(removing, all)).toEqual([{ id: 'a', lines: [{ price: 100 }] }]);
  });

  it('is not checked again once the log has recorded it', async () => {
    const run = await stored();
    const Partial = t.intersection([t.type({ price: t.number }), t.partial({ note: t.string })]);
    await run({ ...orders({ lines: nonEmptyArray(Partial) }), ...steps(forget) }, put('orders'));
    const expected = [{ id: 'a', lines: [{ price: 100 }, bare] }];
    expect(await run({ ...first, ...steps(forget) }, all)).toEqual(expected);
    expect(await run({ ...first, ...steps(forget, (lines) => lines) }, all)).toEqual(expected);
  });

  it('is refused if the list becomes plain data, or stops being so', async () => {
    const list = orders({ lines: t.array(Line) });
    const refusal = leftOut('orders.lines.note');
    await expect((await stored(list))({ ...first, ...steps(forget) })).rejects.toMatchObject(refusal);
    await expect((await stored(first))({ ...list, ...steps(forget) })).rejects.toMatchObject(refusal);
  });

  it('is refused within an Option, which it may empty', async () => {
    const release = orders({ lines: optionFromNullable(Line) });
    const run = await stored(release, O.some(gift));
    const forgetting = run({ ...release, ...steps(() => O.some({ price: 1 })) });
    await expect(forgetting).rejects.toMatchObject(leftOut('orders.lines.value.note'));
    expect(await run({ ...release, ...steps(() => O.none) }, all)).toEqual([{ id: 'a', lines: O.none }]);
  });

  it('is refused for events', async () => {
    const { run } = releaseFolder();
    const Placed = t.strict({ lines: Lines });
    await run({ events: { Placed } }, emit('Placed', { lines: [gift] }));
    const events = { Placed: event(Placed, { migrate: { 2: onLines(forget) } }) };
    await expect(run({ events })).rejects.toMatchObject(leftOut('Placed.lines.note'));
  });

  it('gets a row that the old codec decodes', async () => {
    const run = await stored();
    const step: Change = (lines) => (E.isRight(Lines.decode(lines)) ? lines.map(inCents) : lines);
    expect(await run({ ...first, ...steps(step) }, all)).toEqual([{ id: 'a', lines: [gift, bare].map(inCents) }]);
  });
});

describe('a rename without an alias inside plain data', () => {
  it('is corrected by an alias in the next release', async () => {
    const run = await stored(first, [gift]);
    const lines = nonEmptyArray(t.strict({ price: t.number, remark: Note }));
    await run(orders({ lines }), put('orders', { id: 'b', lines: [{ price: 2, remark: 'new' }] }));
    expect(await run(orders({ lines }, { fields: { 'lines.remark': { aliases: ['note'] } } }), all)).toEqual([
      { id: 'a', lines: [{ price: 100, remark: 'gift' }] },
      { id: 'b', lines: [{ price: 2, remark: 'new' }] },
    ]);
  });
});
