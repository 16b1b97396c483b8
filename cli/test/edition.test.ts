import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { loadDefinitions } from '../src/data/definitions.js';
import { memoir } from './support/memoir.js';
import { modulePath, writeTasks } from './support/task-store.js';

const safe = ['--definitions', join(import.meta.dirname, 'support/safe-store.ts')];
const modeOf = (dir: string): number => statSync(dir).mode & 0o777;

it('creates private folders only with definitions that have the edition', async () => {
  const root = testFolder();
  const at = (name: string): string => join(root, name);
  writeFileSync(at('stock.csv'), 'shop,part,count\nparis,1,2\n');
  const commands = [
    ['import', at('data'), 'stock', at('stock.csv'), '--create', ...safe],
    ['backup', at('data'), at('backup'), ...safe],
    ['backup', at('data'), at('updated'), '--update', ...safe],
    ['restore', at('backup'), at('restored'), ...safe],
    ['backup', at('data'), at('plain'), '--definitions', modulePath],
  ];
  mkdirSync(at('usual'));
  for (const args of commands) expect(await memoir(...args)).toMatchObject({ code: 0 });
  const modes = ['data', 'backup', 'updated', 'restored', 'plain'].map((name) => modeOf(at(name)));
  expect(modes).toEqual([0o700, 0o700, 0o700, 0o700, modeOf(at('usual'))]);
});

it('needs neither an environment nor retain to read, plan, undo and compact', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  for (const [command, ...args] of [['rows', 'tasks'], ['log'], ['plan'], ['undo', '3'], ['compact', '--keep', '1']])
    expect([command, await memoir(command!, dir, ...args, ...safe)]).toMatchObject([command, { code: 0 }]);
});

it("takes the options of the edition's rules from the definitions", async () => {
  const path = join(import.meta.dirname, 'support/own-rules.ts');
  expect((await loadDefinitions(path)).definitions).toMatchObject({ projectionPast: 'recorded', evenEmpty: false });
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  for (const [command, ...args] of [['rows', 'tasks'], ['plan'], ['undo', '3']])
    expect([command, await memoir(command!, dir, ...args, '--definitions', path)]).toMatchObject([
      command,
      { code: 0 },
    ]);
});
