import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event, planRelease } from '../../../../src/entries/index.js';
import type { Row } from '../../../random/model/harness/store-types.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith, text } from '../../../support/stores/releases.js';

type Step = (row: Row) => unknown;

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const steps = (...all: Step[]) => ({ migrate: { users: Object.fromEntries(all.map((step, i) => [i + 2, step])) } });
const refusal = (part: string) => ({ reason: 'NameUnaccounted', message: expect.stringContaining(part) });
const inBranch = (name: string) => refusal(`${name} is stored in a branch`);
const leftOut = (name: string) => refusal(`${name} is stored, but the new \`migrate\` step leaves it out`);
const all = rowsOf('users');

describe.each([false, true])('a field that one branch of a union loses (snapshot: %s)', (savesSnapshots) => {
  const pay = (card: z.ZodRawShape) =>
    z.discriminatedUnion('t', [
      z.object({ t: z.literal('card'), ...card }),
      z.object({ t: z.literal('bank'), ref: text }),
    ]);
  const first = users({ pay: pay({ ref: text }) });
  const renamed = users({ pay: pay({ token: text }) });
  const alias = { fields: { 'pay.token': { aliases: ['ref'] } } };
  const card = { id: 'a', pay: { t: 'card', ref: 'c' } };
  const bank = { id: 'b', pay: { t: 'bank', ref: 'b' } };
  const converted = [{ id: 'a', pay: { t: 'card', token: 'c' } }, bank];
  const stored = async () => {
    const folder = releaseFolder(savesSnapshots);
    await folder.run(first, put('users', card, bank));
    return folder;
  };
  const onPay = (change: (old: Row) => unknown) => steps((row) => ({ ...row, pay: change(row['pay'] as Row) }));

  it('is refused, also by the plan, until it is retired', async () => {
    const { run, log, bytes } = await stored();
    const before = bytes();
    await expect(run(renamed)).rejects.toMatchObject(inBranch('users.pay.ref'));
    expect((await planRelease({ ...renamed, log })).problems).toEqual([inBranch('users.pay.ref').message]);
    const removed = users({ pay: pay({}) });
    await expect(run(removed)).rejects.toMatchObject(refusal('retired: ["users.pay.ref"]'));
    expect(bytes()).toBe(before);
    expect(await run({ ...removed, retired: ['users.pay.ref'] }, all)).toEqual([{ id: 'a', pay: { t: 'card' } }, bank]);
    expect(await run(first, all)).toEqual([card, bank]);
  });

  it('is no obstacle if only the other branch has values', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(first, put('users', { id: 'a', pay: { t: 'card' } }, bank));
    expect(await run(renamed, all)).toEqual([{ id: 'a', pay: { t: 'card' } }, bank]);
  });

  it('is renamed by an alias, and may be cleared afterwards', async () => {
    const { run } = await stored();
    const fields = { pay: pay({ token: text }) };
    expect(await run(users(fields, alias), all)).toEqual(converted);
    expect(await run(first, all)).toEqual([card, bank]);
    const cleared = { id: 'a', pay: { t: 'card' } };
    expect(await run(users({ ...fields, a: text }, alias), all)).toEqual(converted);
    await run(users({ ...fields, a: text }, alias), put('users', cleared));
    const later = users({ ...fields, a: text, b: text }, alias);
    expect(await run(later, all)).toEqual([cleared, bank]);
    expect(await run({ ...later, ...steps((row) => row) }, all)).toEqual([cleared, bank]);
  });

  it('is renamed by a step that reads it in that branch', async () => {
    const { run } = await stored();
    const blind = onPay((old) => (old['t'] === 'card' ? { t: 'card' } : { t: 'bank', ref: old['ref'] }));
    await expect(run({ ...renamed, ...blind })).rejects.toMatchObject(leftOut('users.pay.ref'));
    await expect(run({ ...renamed, ...onPay((old) => old) })).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    const defaulted = users({ pay: pay({ token: text }), n: z.int() }, { fields: { n: { default: 1 } } });
    await expect(run({ ...defaulted, ...onPay((old) => old) })).rejects.toMatchObject(inBranch('users.pay.ref'));
    const moving = onPay((old) => (old['t'] === 'card' ? { t: 'card', token: old['ref'] } : old));
    expect(await run({ ...renamed, ...moving }, all)).toEqual(converted);
  });

  it('must stay in the result for the branch that still defines it', async () => {
    const { run } = await stored();
    const moving = (ofBank: Row) => onPay(({ t, ref }) => (t === 'card' ? { t, token: ref } : { t, ...ofBank }));
    await expect(run({ ...renamed, ...moving({}) })).rejects.toMatchObject(leftOut('users.pay.ref'));
    const cleared = await run({ ...renamed, ...moving({ ref: undefined }) }, all);
    expect(cleared).toEqual([converted[0], { id: 'b', pay: { t: 'bank' } }]);
  });

  it('is found in lists, and below the branch', async () => {
    const { run } = releaseFolder(savesSnapshots);
    const release = (name: string) => {
      const own = z.object({ t: z.literal('card'), info: z.object({ [name]: text }) });
      return users({
        pays: z.array(z.union([own, z.object({ t: z.literal('bank'), info: z.object({ ref: text }) })])),
      });
    };
    await run(release('ref'), put('users', { id: 'a', pays: [{ t: 'card', info: { ref: 'c' } }] }));
    await expect(run(release('token'))).rejects.toMatchObject(inBranch('users.pays.info.ref'));
  });

  it('is found in events', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run({ events: { Paid: z.object({ pay: pay({ ref: text }) }) } }, emit('Paid', { pay: card.pay }));
    const Paid = z.object({ pay: pay({ token: text }) });
    await expect(run({ events: { Paid } })).rejects.toMatchObject(inBranch('Paid.pay.ref'));
    expect(await run({ events: { Paid: event(Paid, alias) } }, dataIn('s'))).toEqual([{ pay: converted[0]!.pay }]);
  });

  it('is found in a patch after a rollback', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(users({ pay: pay({}) }), put('users', bank));
    await run(first, put('users', card));
    await run(users({ pay: pay({}) }), put('users', bank));
    await expect(run(users({ pay: pay({}), a: text }))).rejects.toMatchObject(inBranch('users.pay.ref'));
  });
});

describe.each([false, true])('a new step that leaves out a defined field (snapshot: %s)', (savesSnapshots) => {
  const release = users({ mail: text });
  const ada = { id: 'ada', mail: 'a' };
  const stored = async () => {
    const folder = releaseFolder(savesSnapshots);
    await folder.run(release, put('users', ada, { id: 'bob', mail: 'b' }));
    return folder;
  };
  const onlyId: Step = ({ id }) => ({ id });

  it.each<[string, ...Step[]]>([
    ['in all rows', onlyId],
    ['in one row', (row) => (row['id'] === 'ada' ? row : onlyId(row))],
    ['after another step', (row) => ({ ...row }), onlyId],
    ['after parsing the row', (row) => onlyId(z.object({ id: z.string(), mail: z.string() }).parse(row))],
    ['by destructuring', ({ mail: _mail, ...rest }) => rest],
    ['by deleting it', (row) => Reflect.deleteProperty(row, 'mail') && row],
    ['after using a copy', (row) => ({ id: `${String(row['id'])}${String(structuredClone(row)['mail'])}` })],
  ])('is refused if it does so %s', async (_, ...given) => {
    const { run, log, bytes } = await stored();
    const before = bytes();
    const next = { ...release, ...steps(...given) };
    await expect(run(next)).rejects.toMatchObject(leftOut('users.mail'));
    expect((await planRelease({ ...(next as typeof release), log })).problems).toEqual([
      refusal('on purpose, return it as `undefined`').message,
    ]);
    expect(bytes()).toBe(before);
  });

  it.each<[string, Step, string | undefined]>([
    ['passes it on', (row) => ({ ...row }), 'a'],
    ['parses the row, and returns it', (row) => z.object({ id: z.string(), mail: text }).parse(row), 'a'],
    ['returns it as undefined', ({ id }) => ({ id, mail: undefined }), undefined],
  ])('opens if it %s', async (_, step, mail) => {
    const { run } = await stored();
    expect(
      (await run({ ...release, ...steps(step) }, all)).find(({ id }) => String(id).startsWith('ada'))!['mail'],
    ).toBe(mail);
  });

  it('opens if no value is stored, and is not checked again', async () => {
    const { run } = releaseFolder(savesSnapshots);
    await run(release, put('users', { id: 'ada' }));
    expect(await run({ ...release, ...steps(onlyId) }, all)).toEqual([{ id: 'ada' }]);
    const known = await stored();
    await known.run({ ...release, ...steps(({ id }) => ({ id, mail: undefined })) });
    await known.run({ ...users({ mail: text, a: text }), ...steps(onlyId) });
    expect(await known.run({ ...users({ mail: text, a: text }), ...steps(onlyId, onlyId) }, all)).toHaveLength(2);
  });

  it('is refused if a default would replace another value', async () => {
    const { run } = releaseFolder(savesSnapshots);
    const withLevel = (level: number) => users({ level: z.int() }, { fields: { level: { default: level } } });
    await run(withLevel(1), put('users', { id: 'ada', level: 2 }));
    await expect(run({ ...withLevel(1), ...steps(onlyId) })).rejects.toMatchObject(leftOut('users.level'));
    expect(await run({ ...withLevel(2), ...steps(onlyId) }, all)).toEqual([{ id: 'ada', level: 2 }]);
  });

  it('may return the field under its new name', async () => {
    const { run } = await stored();
    const renamed = users({ email: text }, { fields: { email: { aliases: ['mail'] } } });
    await expect(run({ ...renamed, ...steps(onlyId) })).rejects.toMatchObject(leftOut('users.email'));
    expect(await run({ ...renamed, ...steps(({ id }) => ({ id, email: undefined })) }, all)).toHaveLength(2);
  });

  it.each<[string, (cars: Row[]) => Row[], number]>([
    ['removes', (cars) => cars.filter(({ n }) => n === 2), 1],
    ['reorders and changes', (cars) => cars.toReversed().map((car) => ({ ...car, n: Number(car['n']) * 10 })), 2],
  ])('is refused for the items of a list, but not if it only %s them', async (_, change, length) => {
    const { run } = releaseFolder(savesSnapshots);
    const cars = users({ cars: z.array(z.object({ n: z.int(), plate: text })) });
    await run(cars, put('users', { id: 'a', cars: [{ n: 1, plate: 'p' }, { n: 2 }] }));
    const onCars = (one: typeof change) => ({
      ...cars,
      ...steps((row) => ({ ...row, cars: one(row['cars'] as Row[]) })),
    });
    await expect(run(onCars((old) => old.map(({ n }) => ({ n }))))).rejects.toMatchObject(leftOut('users.cars.plate'));
    expect((await run(onCars(change), all))[0]!['cars']).toHaveLength(length);
  });

  it('may move an object that has the field', async () => {
    const { run } = releaseFolder(savesSnapshots);
    const address = z.object({ note: text });
    const addresses = users({ home: address, work: address });
    await run(addresses, put('users', { id: 'a', home: { note: 'n' }, work: {} }));
    const swapping = steps(({ id, home, work }) => ({ id, home: work, work: home }));
    expect(await run({ ...addresses, ...swapping }, all)).toEqual([{ id: 'a', home: {}, work: { note: 'n' } }]);
  });

  it('may replace a value by another branch of its union', async () => {
    const { run } = releaseFolder(savesSnapshots);
    const nick = z.union([z.object({ t: z.literal('none') }), z.object({ t: z.literal('some'), value: z.string() })]);
    await run(users({ nick }), put('users', { id: 'a', nick: { t: 'some', value: 'x' } }));
    const resetting = steps(({ id }) => ({ id, nick: { t: 'none' } }));
    expect(await run({ ...users({ nick }), ...resetting }, all)).toEqual([{ id: 'a', nick: { t: 'none' } }]);
  });

  it('is refused for events', async () => {
    const { run } = releaseFolder(savesSnapshots);
    const Paid = z.object({ sum: z.int(), memo: text });
    await run({ events: { Paid } }, emit('Paid', { sum: 1, memo: 'm' }));
    const paying = (step: Step) => ({ events: { Paid: event(Paid, { migrate: { 2: step } }) } });
    await expect(run(paying(({ sum }) => ({ sum })))).rejects.toMatchObject(leftOut('Paid.memo'));
    expect(
      await run(
        paying((old) => ({ ...old, sum: 100 })),
        dataIn('s'),
      ),
    ).toEqual([{ sum: 100, memo: 'm' }]);
  });
});
