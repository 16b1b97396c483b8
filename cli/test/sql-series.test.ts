import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, valuesIn } from './support/memoir.js';

const COUNT = 'select count(*) as n from tickets';

/** A ticket at noon on each of 1 to 3 March. */
async function folder(): Promise<string> {
  const dir = join(testFolder(), 'data');
  const tickets = table(t.strict({ id: t.number }), { primaryKey: 'id' });
  let now = 0;
  await using store = await openStore({ tables: { tickets }, log: fileLog({ dir }), clock: () => now });
  for (const id of [1, 2, 3]) {
    now = Date.UTC(2025, 2, id, 12);
    await store.transact((tx) => tx.tickets.insert({ id }));
  }
  await store.saveSnapshot();
  return dir;
}

describe('memoir sql --every', () => {
  it('prints the result at each interval, with its time and offset', async () => {
    expect(await memoir('sql', await folder(), COUNT, '--every', '1d', '--to', '2025-03-04')).toEqual({
      code: 0,
      out:
        'at                        offset  n\n' +
        '2025-03-02T00:00:00.000Z  1       1\n' +
        '2025-03-03T00:00:00.000Z  2       2\n' +
        '2025-03-04T00:00:00.000Z  3       3\n',
      err: '',
    });
  });

  it.each(['2025-03-01', '2025-03-01T00:00+01:00'])('counts months from %s in a time zone', async (from) => {
    const series = ['--every', '1mo', '--from', from, '--to', '2025-04-01', '--time-zone', 'Europe/Berlin', '--json'];
    expect(valuesIn(await memoir('sql', await folder(), COUNT, ...series))).toEqual([
      { at: '2025-02-28T23:00:00.000Z', offset: 0, n: 0 },
      { at: '2025-03-31T22:00:00.000Z', offset: 3, n: 3 },
    ]);
  });

  it('begins yesterday at the local midnight', async () => {
    const series = ['--every', '1w', '--from', 'yesterday', '--time-zone', 'Asia/Tokyo', '--json'];
    const points = valuesIn(await memoir('sql', await folder(), COUNT, ...series));
    expect(points).toMatchObject([{ at: expect.stringContaining('T15:00:00') }]);
  });

  it.each([
    ['name of a time zone', ['Mars/Base', '--every', '1d']],
    ['add --every', ['Europe/Berlin']],
    ['did not happen', ['Europe/Berlin', '--every', '1d', '--from', '2025-03-30T02:30']],
  ])('refuses a wrong use of --time-zone with "%s"', async (message, rest) => {
    const { code, err } = await memoir('sql', await folder(), COUNT, '--time-zone', ...rest);
    expect([code, err]).toEqual([2, expect.stringContaining(message)]);
  });

  it('goes on until now', async () => {
    const last = valuesIn(await memoir('sql', await folder(), COUNT, '--every', '1y', '--json')).at(-1);
    expect(last).toEqual({ at: `${new Date().getUTCFullYear()}-01-01T00:00:00.000Z`, offset: 3, n: 3 });
  });

  it('prints each row as JSON, and renames columns that clash with `at` or `offset`', async () => {
    const series = ['--every', '1d', '--from', '2025-02-28T13:00', '--to', '3', '--json'];
    expect(
      valuesIn(await memoir('sql', await folder(), 'select id as at from tickets order by id', ...series)),
    ).toEqual([
      { at: '2025-03-01T13:00:00.000Z', offset: 1, 'at:1': 1 },
      { at: '2025-03-02T13:00:00.000Z', offset: 2, 'at:1': 1 },
      { at: '2025-03-02T13:00:00.000Z', offset: 2, 'at:1': 2 },
    ]);
  });

  it('says why a series is empty', async () => {
    const { code, err } = await memoir('sql', await folder(), COUNT, '--every', '1y', '--to', '3');
    expect([code, err]).toEqual([0, expect.stringContaining('no interval of 1y begins')]);
  });

  it.each([
    ['with a unit', ['--every', '5']],
    ['cannot be used with', ['--every', '1d', '--at', '1']],
    ['add --every', ['--from', '1']],
    ['from is after to', ['--every', '1d', '--from', '3', '--to', '1']],
    ['more than 0 steps', ['--every', '1d', '--max-steps', '0']],
  ])('refuses: %s', async (message, options) => {
    const { code, out, err } = await memoir('sql', await folder(), 'select sum(id) from tickets', ...options);
    expect({ code, out, err }).toEqual({ code: 2, out: '', err: expect.stringContaining(message) });
  });
});
