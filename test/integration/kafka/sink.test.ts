import { expect, it } from 'vitest';

import type { Price, Rows, Write } from './application.js';
import { buildRecipe, deployRecipe, PATIENCE } from './deployment.js';
import { SINKS, startSinks } from './sinks.js';

const TABLES = ['prices', 'totals'] as const;
const built = buildRecipe(TABLES);

const price = (i: number): Price => ({
  id: `p${i}`,
  amount: -i,
  shop: 2n ** 60n + BigInt(i),
  since: new Date(1_700_000_000_001 + i),
  note: `thé "${i}" 😀`,
  weight: i + 0.1,
  active: i < 8,
  image: Uint8Array.of(0, 255, 254, i),
  details: { tags: ['a', `${i}`] },
});

it('keeps PostgreSQL equal to the store through the JDBC sink, with and without ExtractNewRecordState', async () => {
  const { broker, start, write } = await deployRecipe(built);
  const read = await startSinks(broker.address, TABLES);
  async function expectCopies(step: string, what: Write = {}): Promise<Rows> {
    const rows = await write(what);
    for (const sink of SINKS)
      for (const table of TABLES) {
        const options = { ...PATIENCE, message: `${sink}.${table} after ${step}` };
        await expect.poll(async () => new Set(await read(sink, table)), options).toEqual(new Set(rows[table]));
      }
    return rows;
  }

  const first = await start(1);
  await expectCopies('inserts', { put: Array.from({ length: 10 }, (_, i) => price(i)) });
  const before = await expectCopies('an update and a deletion', { put: [{ id: 'p0', amount: 5 }], remove: 'p1' });
  // The largest record: an update of a row near `rowBytesMax`, in which JSON needs seven bytes for each character.
  const large = { ...price(6), details: { tags: ['\u0001'.repeat(1_040_000)] } };
  await write({ put: [large] });
  await expectCopies('the largest update', { put: [{ ...large, amount: 6 }] });
  await expectCopies('a shorter text', { put: [price(6)] });
  expect(await first.terminate()).toBe(0);

  const second = await start(2);
  const after = await expectCopies('a new field and a rebuild');
  expect(after.prices[0]).toMatchObject({ amount: 500, unit: 'cent' });
  expect(after.totals).toHaveLength(before.totals.length - 2);

  await expectCopies('the erasure of a row', { erase: 'p2' });
  await expectCopies('the erasure of a field', { eraseNote: 'p3' });

  // The broker gets no deletion, so the next process has only the key in the topic.
  const reconnect = broker.proxy.goDownAfter('"p10"');
  await write({ put: [price(10)] });
  await expect.poll(() => read('plain', 'prices'), PATIENCE).toContainEqual(expect.objectContaining({ id: 'p10' }));
  await write({ remove: 'p4', erase: 'p5' });
  await second.kill();
  reconnect();
  expect(await read('plain', 'prices')).toContainEqual(expect.objectContaining({ id: 'p5' }));
  await start(2);
  expect((await expectCopies('a kill')).prices).toHaveLength(7);
  await expectCopies('the return of a deleted row', { put: [price(4)] });

  await write({ put: [{ id: 'a\0', amount: 1, note: '\0' }] });
  const escaped: unknown = expect.objectContaining({ id: 'a␀', note: '␀' });
  await expect.poll(() => read('plain', 'prices'), PATIENCE).toContainEqual(escaped);
});
