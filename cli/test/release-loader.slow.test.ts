// Which releases the supervisor runs with tsx. test/package/cluster/one-deploy.test.ts has a starter that needs it.
import { expect, it } from 'vitest';

import {
  createRelease,
  DEPLOY_WITH_PLAN,
  expectEnd,
  pathOf,
  run,
  serving,
  startSupervisor,
  SUPERVISE,
  useProject,
  write,
} from './support/supervised-project.js';

useProject();

function installTsx(modules: string): void {
  write(`${modules}/tsx/package.json`, '{ "exports": "./index.js" }');
  write(`${modules}/tsx/index.js`);
}

/** Deploys a release, and checks the flags with which its plan and its server have run. */
async function expectFlags(release: string, flags: string): Promise<void> {
  createRelease(release, 'safe');
  const deploying = run(release, DEPLOY_WITH_PLAN);
  await expectEnd(deploying, 0);
  for (const program of ['plan', 'server']) expect(deploying.output()).toContain(`${program}: ${flags}undefined`);
  expect(await serving()).toMatchObject({ name: release.split('/').at(-1) });
}

it('decides for each release, whether tsx is in its own folder or in a parent folder', async () => {
  installTsx('old/node_modules');
  const supervisor = await startSupervisor(SUPERVISE);
  expect(supervisor.output()).toContain('server: --import tsx undefined');
  await expectFlags('plain', '');

  // npm installs the dependencies of other packages here too, so no package.json of the release names this one.
  installTsx('indirect/node_modules');
  await expectFlags('indirect', '--import tsx ');

  installTsx('workspace/node_modules');
  await expectFlags('workspace/member', '--import tsx ');
});

it('runs a release on plain Node if it lists tsx, or has it somewhere, but cannot import it', async () => {
  installTsx('hoisted');
  installTsx('new/node_modules/other/node_modules');
  write('new/package.json', '{ "type": "module", "devDependencies": { "tsx": "*" } }');
  await startSupervisor(`NODE_PATH=${pathOf('hoisted')} ${SUPERVISE}`);
  await expectFlags('new', '');
});
