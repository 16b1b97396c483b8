import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import { json, listTimers, openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import {
  commandTimerOptions,
  timerOptions,
  writeTimers,
} from '../../compatibility/golden/generators/formats/timer-history.js';
import { root } from '../../support/repository/repository.js';
import { releaseFolder } from '../../support/stores/releases.js';

const cases = ['timers-6', 'timers-81871ed'].flatMap((folder) => [avro, json].map((codec) => ({ folder, codec })));

describe.each(cases)('$folder with rows as $codec.name', ({ folder, codec }) => {
  it.each([true, false])('has all timers, and fires them (with its snapshot: %s)', async (hasSnapshot) => {
    const { dir } = releaseFolder();
    cpSync(join(root, 'test/compatibility/golden', folder, codec.name), dir, { recursive: true });
    if (!hasSnapshot) rmSync(join(dir, 'snapshot-0000000000000005.avro'));
    await using store = await openStore({ ...timerOptions, log: fileLog({ dir, codec }), clock: () => 6000 });
    expect(listTimers(store.now())).toMatchObject([
      { key: 'parked', at: 300, repeat: 'nightly', parked: { at: 1000 } },
      { key: 'memoir.5', at: 4000 },
      { key: 'repeats', at: 5200, repeat: 5000, meta: { by: 'ada' } },
    ]);
    await store.fireTimers();
    expect(await Array.fromAsync(store.stream('bell').read(), ({ data }) => data.no)).toEqual([1, 2, 4, 2]);
  });
});

it.each([avro, json])(
  'runs the stored timers of commands, and erases their inputs, with rows as $name',
  async (codec) => {
    const { dir } = releaseFolder();
    cpSync(join(root, 'test/compatibility/golden/command-timers', codec.name), dir, { recursive: true });
    await using store = await openStore({ ...commandTimerOptions, log: fileLog({ dir, codec }), clock: () => 6000 });
    expect(listTimers(store.now())).toMatchObject([
      { key: 'parked', command: 'greet', parked: { error: 'a bug' } },
      { key: 'waits', command: 'greet', input: { person: 'p1', name: 'Countess' } },
      { key: 'repeats', at: 5200 },
    ]);
    expect((await store.batch(3)).meta).toEqual({
      code: 'Unknown',
      outcome: 'rejected',
      timer: { at: 100, command: 'greet', key: 'rejected' },
    });
    await store.erase({ table: 'people', key: 'p1' });
    for (const file of readdirSync(dir)) expect(readFileSync(join(dir, file), 'latin1')).not.toContain('Countess');
    await store.fireTimers();
    expect(Array.from(store.now().greetings.scan(), ({ text }) => text)).toEqual(['ran', 'Bob', 'someone', 'Bob']);
  },
);

it('a folder with timers has formats that 0.3 refuses', async () => {
  const log = fileLog({ dir: releaseFolder().dir });
  await writeTimers(log);
  const { files } = await log.inspect();
  expect(files.map(({ format }) => format)).toEqual(['10', '10', '10', '6']);
});
