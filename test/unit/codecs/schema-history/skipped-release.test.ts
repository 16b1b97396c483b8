// A log that skips the release with a rename gets the aliases that the next one still has.
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { upgrade } from '../../../../src/entries/index.js';
import { put, releaseFolder, rowsOf, rowsWith } from '../../../support/stores/releases.js';
import type { Row } from '../../../model/harness/store-types.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('StepAmbiguous');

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

  it('can delete the field from a copy', async () => {
    const step = ({ cost, ...rest }: Row) => (cost === 3 ? rest : { ...rest, cost });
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
