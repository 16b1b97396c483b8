// Runs the webhook in the comments of the starter, while a token sends the API commands at a steady rate.
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { installSources } from '../../support/repository/install-sources.js';
import { root } from '../../support/repository/repository.js';

/** A simulated hour has a new payment and 20 commands. The limits have room for ten days of payments only. */
const PROGRAM = `
  let now = Date.now();
  const { platform } = await import(process.argv[2]);
  Object.assign(platform, { clock: () => now, steadyClock: () => now });
  const { openApp, outcomeOptions } = await import('./app.ts');
  const { developmentConfig } = await import('./config.ts');
  const { createRoutes } = await import('./routes.ts');

  Object.assign(outcomeOptions.limits, { outcomeBytesPerUser: 20_000, outcomeBytesPerStore: 160_000 });
  const app = await openApp({ ...developmentConfig({}), dir: 'data' });
  globalThis.verifyPayment = ({ id }) => ({ id, customer: 'bob' });
  const pay = (id) => createRoutes(app)({ method: 'POST', url: '/hooks/paid', id }, { end() {} });
  const run = (name, input) => app.handler.run(name, input, { user: { id: 'ada' }, id: crypto.randomUUID() });
  let shipped = 0;
  for (let hour = 0; hour < 14 * 24; hour++, now += 3_600_000) {
    await pay('payment ' + hour);
    if (hour >= 6 * 24) await pay('payment ' + (hour - 6 * 24));
    await Promise.all(Array.from({ length: 10 }, async () => run('delete', { id: await run('add', { title: 'a' }) })));
    shipped += (await app.store.transact((tx) => tx.tasks.deleteRange({}))).result;
  }
  console.log(shipped);
  app.handler.close();
  await app.store.close();`;

it('runs a payment once, although its sender retries after six days', () => {
  const project = testFolder();
  installSources(project);
  cpSync(join(root, 'cli/starter'), project, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{"type":"module"}');
  writeFileSync(join(project, 'program.js'), PROGRAM);
  for (const path of [join(project, 'routes.ts'), join(project, 'schema.ts')]) {
    const text = readFileSync(path, 'utf8').replace('export function createRoutes', 'function empty');
    writeFileSync(path, text.replaceAll(/^\/\/ {3}/gm, ''));
  }
  const platform = pathToFileURL(join(root, '.compiled/platform/platform.js')).href;
  const options = { cwd: project, encoding: 'utf8', timeout: 200_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['program.js', platform], options);
  expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: `${14 * 24}\n`, stderr: '' });
});
