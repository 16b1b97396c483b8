import { join } from 'node:path';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';
import { expect, it, onTestFinished } from 'vitest';

import { memoir } from '../../../../cli/test/support/memoir.js';
import { run } from '../../../../cli/src/run.js';
import { PostgresServer } from '../../../support/databases/postgres-server.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsIn, openPeople, people, textIn } from '../../../support/logs/backups.js';

it('keeps a backup of PostgreSQL up to date through a restart and an erasure, and restores a moment', async () => {
  const server = await PostgresServer.start();
  onTestFinished(() => server.stop());
  const logOf = (name: string) => postgresLog({ connectionString: server.url, name });
  const backup = join(testFolder(), 'backup');
  const first = await openPeople(logOf('people'));
  await first.add(2);
  await memoir('backup', server.url, backup, '--log', 'people');
  await first.add(1);
  await first.store.close();

  const stop = new AbortController();
  const lines: string[] = [];
  const printed = (text: string) => expect.poll(() => lines.join('\n'), { timeout: 20_000 }).toContain(text);
  const running = run(['backup', server.url, backup, '--log', 'people', '--every', '0.02'], {
    write: (text) => Promise.resolve(void lines.push(String(text))),
    warn: (line) => lines.push(line),
    progress: () => undefined,
    columns: undefined,
    input: process.stdin,
    signal: stop.signal,
  });
  await printed('batches 1 to 3, 1 new');
  await server.kill();
  await printed('Trying again');
  await server.restart();
  await using second = await openPeople(logOf('people'));
  await second.store.saveSnapshot();
  await second.store.erase({ table: 'people', key: 1 });
  await printed('after an erasure');
  await second.add(1);
  await printed('batches 1 to 5, 1 new');
  stop.abort();
  expect(await running).toBe(0);
  expect(textIn(backup)).not.toContain('Person 1.');

  const restored = await memoir('restore', backup, server.url, '--log', 'past', '--at', '1970-01-01T00:00:02');
  expect([restored.code, await idsIn(logOf('past'))]).toEqual([0, [2]]);
  const { code, err } = await memoir('backup', server.url, backup, '--log', 'past', '--every', '1');
  expect([code, err]).toEqual([2, expect.stringContaining('the source is another log')]);

  await (await openStore({ tables: { teams: people }, drop: ['people'], log: fileLog({ dir: backup }) })).close();
  for (const [choice, ids] of Object.entries({ keep: [], forget: [2] })) {
    const args = ['restore', backup, server.url, '--log', choice, '--at', '2'];
    expect(await memoir(...args)).toMatchObject({ code: 2 });
    expect(await memoir(...args, '--later-releases', choice)).toMatchObject({ code: 0 });
    expect(await idsIn(logOf(choice))).toEqual(ids);
  }
});
