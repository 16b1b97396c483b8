import { join } from 'node:path';

import { listTimers, openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { golden, memoir, root, valuesIn } from './support/memoir.js';
import * as orders from './support/timed-store.js';

it('SQL reads the timers of a folder without its definitions', async () => {
  const statement = 'select timerKey from "memoir.timers" where parked is not null';
  const answer = await memoir('sql', golden('timers-6/avro'), statement, '--json');
  expect(valuesIn(answer)).toEqual([{ timerKey: 'parked' }]);
});

it('reads, replays and undoes the timers of a program that has commands and no events', async () => {
  const dir = testFolder();
  const store = await openStore({ ...orders, record: true, timers: 'manual', log: fileLog({ dir }) });
  for (const id of ['a', 'b']) await store.run('place', { id, at: 0 });
  await store.close();
  const definitions = ['--definitions', join(root, 'cli/test/support/timed-store.ts')];
  for (const args of [
    ['log', dir],
    ['replay', dir],
    ['undo', dir, '2'],
  ])
    expect([args[0], await memoir(...args, ...definitions)]).toMatchObject([args[0], { code: 0, err: '' }]);
  expect((await memoir('compact', dir, '--keep', '100', ...definitions)).code).toBe(0);
  const answer = await memoir('sql', dir, 'select timerKey from "memoir.timers"', '--json', ...definitions);
  expect([valuesIn(answer), answer.err]).toEqual([[{ timerKey: 'a' }], '']);
  await using reader = await openStore({ ...orders, log: fileLog({ dir }), readOnly: true });
  expect(listTimers(reader.now())).toMatchObject([{ key: 'a' }]);
});
