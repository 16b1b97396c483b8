// A log that skips the release with a rename gets the aliases that the next one still has.
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event, upgrade } from '../../../../src/entries/index.js';
import { dataIn, emit, put, releaseFolder, rowsOf, rowsWith } from '../../../support/stores/releases.js';
import type { Row } from '../../../random/model/harness/store-types.js';

const amount = z.number().optional();
const plans = (fields: z.ZodRawShape, options?: object) => ({ tables: { plans: rowsWith(fields, options) } });
const renamed = plans({ cost: amount }, { fields: { cost: { aliases: ['price'] } } });
const cents = (euros: unknown) => Number(euros ?? 0) * 100;

async function migrated(release: object, ...steps: ((row: Row) => unknown)[]) {
  const { run } = releaseFolder();
  await run(plans({ price: amount }), put('plans', { id: 'p', price: 3 }));
  const migrate = { plans: Object.fromEntries(steps.map((step, i) => [i + 2, step])) };
  return (await run({ ...release, migrate }, rowsOf('plans')))[0];
}

describe('a migration step', () => {
  it.each<[string, (row: Row) => unknown]>([
    ['picks fields', ({ id, cost }) => ({ id, cost: cents(cost) })],
    ['spreads the row', (row) => ({ ...row, cost: cents(row['cost']) })],
    ['changes the row', (row) => Object.assign(row, { cost: cents(row['cost']) })],
    ['reads the rest of the row', ({ id, ...rest }) => ({ id, cost: cents(rest['cost']) })],
    ['reads a clone', (row) => ({ ...row, cost: cents(structuredClone(row)['cost']) })],
    ['would throw without it', ({ id, cost }) => ({ id, cost: Number((cost as number).toFixed(0)) * 100 })],
  ])('gets the new name if it %s', async (_, step) => {
    expect(await migrated(renamed, step)).toEqual({ id: 'p', cost: 300 });
  });

  it('does not get the new name if it reads the old name', async () => {
    const step = (row: Row) => ('cost' in row ? row : { id: row['id'], cost: cents(row['price']) });
    expect(await migrated(renamed, step)).toEqual({ id: 'p', cost: 300 });
  });

  it('does not get the new name if it reads the old name, although a missing value has the same result', async () => {
    const step = ({ id, cost, price }: Row) => ({ id, cost: cost ?? (Number(price) > 5 ? 2 : 1) });
    expect(await migrated(renamed, step)).toEqual({ id: 'p', cost: 1 });
  });

  it('can clear the field in a copy', async () => {
    const step = ({ cost, ...rest }: Row) => ({ ...rest, cost: cost === 3 ? undefined : cost });
    expect(await migrated(renamed, step)).toEqual({ id: 'p' });
  });

  it('can change the old name in a copy', async () => {
    const step = ({ id, ...rest }: Row) => ({ id, ...rest, price: cents(rest['price']) });
    expect(await migrated(renamed, step)).toEqual({ id: 'p', cost: 300 });
  });

  it('gets the new name of a field that was renamed after the previous step', async () => {
    const double = ({ id, price }: Row) => ({ id, price: Number(price) * 2 });
    expect(await migrated(renamed, double, ({ id, cost }) => ({ id, cost: cents(cost) }))).toMatchObject({ cost: 600 });
  });

  it('sees renamed fields under their new names, also inside lists and maps', async () => {
    const { run } = releaseFolder();
    const shape = (name: string) => ({ lines: z.array(z.record(z.string(), z.object({ [name]: amount }))) });
    await run(plans(shape('price')), put('plans', { id: 'p', lines: [{ tea: { price: 3 } }] }));
    const step = ({ id, lines }: Row) => ({
      id,
      lines: [{ tea: { cost: cents((lines as never)[0]['tea']['cost']) } }],
    });
    const release = plans(shape('cost'), { fields: { 'lines.cost': { aliases: ['price'] } } });
    const rows = await run({ ...release, migrate: { plans: { 2: step } } }, rowsOf('plans'));
    expect(rows).toEqual([{ id: 'p', lines: [{ tea: { cost: 300 } }] }]);
  });
});

type Step = (row: Row) => unknown;

/** Each spelling hides from the source text, or from a getter, which name the step reads. */
const SPELLINGS: [string, (step: Step) => Step][] = [
  ['as it is', (step) => step],
  ['on a spread copy', (step) => (row) => step({ ...row })],
  ['on a clone', (step) => (row) => step(structuredClone(row))],
  ['with variables named like the field', (step) => (price) => [{ ...price }].map((cost) => step(cost))[0]],
];

describe.each(SPELLINGS)('a step that is written %s', (_, spell) => {
  it.each<[string, Step, number | undefined]>([
    ['converts the new name', (row) => ({ ...row, cost: cents(row['cost']) }), 300],
    ['converts the old name', (row) => ({ ...row, price: cents(row['price']) }), 300],
    ['picks the new name', ({ id, cost }) => ({ id, cost }), 3],
    ['picks the old name', ({ id, price }) => ({ id, price }), 3],
    ['renames the field itself', ({ price, ...rest }) => ({ ...rest, cost: price }), 3],
    ['clears the new name', (row) => ({ ...row, cost: undefined }), undefined],
    ['clears the old name', (row) => ({ ...row, price: undefined }), undefined],
    ['prefers the new name', (row) => ({ id: row['id'], cost: row['cost'] ?? cents(row['price']) }), 300],
    ['parses the old row', (row) => z.strictObject({ id: z.string(), price: amount }).parse(row), 3],
    ['parses the new row', (row) => z.strictObject({ id: z.string(), cost: amount }).parse(row), 3],
  ])('converts rows and events alike if it %s', async (_name, step, cost) => {
    const { run } = releaseFolder();
    const data = { id: 'p', price: 3 };
    const events = { Priced: z.object({ id: z.string(), price: amount }) };
    await run({ ...plans({ price: amount }), events }, put('plans', data), emit('Priced', data));
    const migrate = { 2: spell(step) as (row: Row) => never };
    const Priced = event(z.object({ id: z.string(), cost: amount }), {
      fields: { cost: { aliases: ['price'] } },
      migrate,
    });
    const next = { ...renamed, migrate: { plans: migrate }, events: { Priced } };
    const expected = [{ id: 'p', cost }];
    expect(await run(next, async (store) => [rowsOf('plans')(store), await dataIn('s')(store)])).toEqual([
      expected,
      expected,
    ]);
  });

  it('gets one field under its old name, and another under a name between two renames', async () => {
    const { run } = releaseFolder();
    await run(plans({ price: amount, tel: z.string() }), put('plans', { id: 'p', price: 3, tel: ' 1 ' }));
    const fields = { cost: { aliases: ['price'] }, number: { aliases: ['phone', 'tel'] } };
    const both = plans(
      { cost: amount, phone: z.string() },
      { fields: { cost: fields.cost, phone: { aliases: ['tel'] } } },
    );
    const step = spell(({ id, phone, price }) => ({ id, phone: (phone as string).trim(), price: cents(price) }));
    const migrate = { plans: { 2: step } };
    expect(await run({ ...both, migrate }, rowsOf('plans'))).toEqual([{ id: 'p', cost: 300, phone: '1' }]);
    const later = { ...plans({ cost: amount, number: z.string() }, { fields }), migrate };
    expect(await run(later, rowsOf('plans'))).toEqual([{ id: 'p', cost: 300, number: '1' }]);
  });

  it('keeps its result when a later release renames a field that it has copied with its object', async () => {
    const { run } = releaseFolder();
    const home = z.object({ zip: z.string() });
    await run(plans({ home }), put('plans', { id: 'p', home: { zip: '1' } }));
    const migrate = {
      plans: { 2: spell((row) => ({ ...row, work: row['home'], text: JSON.stringify(row['home']) })) },
    };
    const shape = { home: z.object({ code: z.string() }), work: home, text: z.string() };
    const later = { ...plans(shape, { fields: { 'home.code': { aliases: ['zip'] } } }), migrate };
    expect(await run(later, rowsOf('plans'))).toEqual([
      { id: 'p', home: { code: '1' }, work: { zip: '1' }, text: '{"zip":"1"}' },
    ]);
  });

  it('gets the new name although it also keeps the whole row as text', async () => {
    const step = spell((row) => ({ id: row['id'], cost: cents(row['cost']), text: JSON.stringify(row) }));
    const release = plans({ cost: amount, text: z.string() }, { fields: { cost: { aliases: ['price'] } } });
    expect(await migrated(release, step)).toMatchObject({ cost: 300 });
  });
});

it('a step that passes a field on leaves the old name to the next step', async () => {
  const steps: Step[] = [(row) => ({ ...row }), ({ id, price }) => ({ id, price: cents(price) })];
  expect(await migrated(renamed, ...steps)).toEqual({ id: 'p', cost: 300 });
});

it('an upgrade reads renamed tables and fields under their new names', async () => {
  const { run } = releaseFolder();
  await run(plans({ price: amount }), put('plans', { id: 'p', price: 3 }));
  const offers = rowsWith({ cost: amount }, { aliases: ['plans'], fields: { cost: { aliases: ['price'] } } });
  const tables = { offers, copies: rowsWith({ cost: amount }) };
  const copy = upgrade({
    name: 'copy',
    from: { offers: rowsWith({ cost: amount }) },
    to: tables,
    run: (old, tx) => void Array.from(old.offers.scan(), (row) => tx.copies.insert(row)),
  });
  expect(await run({ tables, upgrades: [copy] }, rowsOf('copies'))).toEqual([{ id: 'p', cost: 3 }]);
});
