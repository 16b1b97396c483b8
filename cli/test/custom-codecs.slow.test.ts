import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { option } from 'fp-ts';
import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { modulePath, tables } from './support/custom-store.js';
import { memoir, valuesIn } from './support/memoir.js';

const ROWS = [2019, 2021, 2022].map((year, i) => {
  const placed = new Date(`${year}-01-01`);
  const later =
    i === 0
      ? { paid: null, seen: option.none, extra: 'never' }
      : { paid: placed, seen: option.some(placed), extra: placed };
  return { id: `o${i}`, placed, total: i, serial: 2n ** 60n + BigInt(i), ...later };
});

async function folder(): Promise<string> {
  const dir = join(testFolder(), 'data');
  await using store = await openStore({ tables, log: fileLog({ dir }) });
  await store.transact((tx) => ROWS.map((row) => tx.orders.insert(row)));
  return dir;
}

describe.each([[[]], [['--definitions', modulePath]]])('SQL on custom codecs, with the options %j', (options) => {
  const where = async (condition: string) =>
    memoir('sql', await folder(), `select id from orders o where ${condition} order by placed`, '--json', ...options);

  it.each([
    ["placed > '2020-01-01'", 'o1 o2'],
    ["'2021-01-01' = placed", 'o1'],
    ["placed in ('2019-01-01', '2022-01-01')", 'o0 o2'],
    ["paid between '2020-01-01' and '2021-06-01'", 'o1'],
    ["coalesce(paid, '2030-01-01') > '2025-01-01'", 'o0'],
    ["seen.value < '2021-06-01'", 'o1'],
    ["(select max(placed) from orders where id <= o.id) > '2020-01-01'", 'o1 o2'],
    ["date(extra) = '2021-01-01'", 'o1'],
    ["total = '1'", 'o1'],
    ['serial + 1 = 1152921504606846978', 'o1'],
  ])('answers %s', async (condition, ids) => {
    const ended = await where(condition);
    expect(ended.err).toBe('');
    expect(valuesIn(ended).map(({ id }) => id)).toEqual(ids.split(' '));
  });

  it.each([
    ["placed > 'yesterday'", 'expected a time'],
    ['placed > 1577836800000', 'cannot compare a time with a number'],
    ["total = 'one'", 'cannot compare a number with text'],
    ["seen > '2020-01-01'", 'cannot compare a list or an object with text'],
    ["extra > '2020-01-01'", 'the column has times and values of another type'],
    ['extra = 1', 'cannot compare text or a time with a number'],
  ])('refuses %s', async (condition, message) => {
    expect(await where(condition)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining(message) as unknown,
    });
  });
});

describe('a date of a custom codec', () => {
  async function imported(text: string) {
    const [dir, file] = [join(testFolder(), 'data'), join(testFolder(), 'orders.csv')];
    writeFileSync(file, text);
    const ended = await memoir('import', dir, 'orders', file, '--definitions', modulePath, '--create');
    expect(ended).toMatchObject({ code: 0, err: '' });
    await using store = await openStore({ tables, log: fileLog({ dir }) });
    return [...store.now().orders.scan()];
  }

  it('is compared as a time by --where', async () => {
    const ended = await memoir('rows', await folder(), 'orders', '--where', 'placed > 2020-01-01', '--json');
    expect(valuesIn(ended).map(({ id }) => id)).toEqual(['o1', 'o2']);
  });

  it('is exported to CSV in its ISO form, and imported again', async () => {
    const { out } = await memoir('export', await folder(), 'orders', '--format', 'csv');
    expect(out).toContain('o0,2019-01-01T00:00:00.000Z,null,');
    expect(await imported(out)).toEqual(ROWS);
  });

  it('is imported from JSON in a cell, and as null from an empty cell', async () => {
    const cells = ['o0', '{"$date":"2019-01-01T00:00:00Z"}', '', '{"_tag":"None"}', '0', '{"$bigint":"1"}'];
    const line = cells.map((cell) => `"${cell.replaceAll('"', '""')}"`).join();
    const rows = await imported(`id,placed,paid,seen,total,serial\n${line}\n`);
    expect(rows).toMatchObject([{ placed: ROWS[0]!.placed, paid: null }]);
  });
});
