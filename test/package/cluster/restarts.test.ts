// The starter names its code, so only the first start of a release computes its projections.
import { appendFileSync, cpSync, realpathSync, rmSync, writeFileSync } from 'node:fs';

import { beforeEach, expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { TOKEN } from './deploys/clients.js';
import { Machine } from './deploys/machine.js';
import { countedFolds, EVENT_COUNT } from './deploys/releases.js';

let machine: Machine;

const report = () => machine.clients.request<{ folds: number; sum: number }>('/folds');

beforeEach(async () => {
  machine = await Machine.create(testFolder());
  onTestFinished(() => machine.stop());
  // The links would lead to the repository's packages, among which other tests write their caches.
  for (const name of ['@aws-sdk', 'fp-ts', 'io-ts', 'rxjs', 'zod']) {
    const link = machine.pathOf(`project/node_modules/${name}`);
    const target = realpathSync(link);
    rmSync(link);
    if (name !== '@aws-sdk') cpSync(target, link, { recursive: true });
  }
  machine.addRelease('first', [countedFolds]);
  writeFileSync(machine.pathOf('first/rate.json'), '1');
});

it('folds nothing when the supervisor restarts a release after a crash, but does for a new release', async () => {
  await machine.supervise('first', { TZ: 'UTC' }).prints(' serves ');
  const crash = async () => {
    process.kill((await machine.serving()).pid, 'SIGKILL');
    return report();
  };
  expect(await report()).toMatchObject({ sum: EVENT_COUNT });
  expect(await crash()).toEqual({ folds: 0, sum: EVENT_COUNT });

  machine.addRelease('second', [countedFolds]);
  writeFileSync(machine.pathOf('second/rate.json'), '2');
  await machine.expectDeployed('second', machine.runScript('second', 'deploy'));
  expect(await report()).toMatchObject({ sum: 2 * EVENT_COUNT });
  expect(await crash()).toEqual({ folds: 0, sum: 2 * EVENT_COUNT });
});

it('folds again after a file, a setting or the time zone has changed, and only then', async () => {
  const settings = { APP_ENV: 'production', DATA_DIR: machine.pathOf('data'), MEMOIR_SECRET: TOKEN, TZ: 'UTC' };
  const access = { HOST: '127.0.0.1', PORT: new URL(machine.url).port, API_TOKENS: `ada:${TOKEN}` };
  const startAndCrash = async (variables: object) => {
    const ofProcess = { INVOCATION_ID: crypto.randomUUID(), HOSTNAME: crypto.randomUUID() };
    const all = { ...settings, ...access, ...ofProcess, ...variables };
    const server = machine.run('first', 'exec node server/main.ts', all);
    await server.prints('Listening');
    const { folds, sum } = await report();
    server.child.kill('SIGKILL');
    await server.ended;
    return { hasFolded: folds > 0, rate: sum / EVENT_COUNT };
  };
  const expectOneVerification = async (variables: object, rate: number) => {
    expect(await startAndCrash(variables)).toEqual({ hasFolded: true, rate });
    expect(await startAndCrash(variables)).toEqual({ hasFolded: false, rate });
  };
  await expectOneVerification({}, 1);
  await expectOneVerification({ BONUS: '10' }, 11);
  await expectOneVerification({ BONUS: '10', TZ: 'Asia/Tokyo' }, 20);
  appendFileSync(machine.pathOf('first/rate.json'), '00');
  await expectOneVerification({ BONUS: '10', TZ: 'Asia/Tokyo' }, 119);
});
