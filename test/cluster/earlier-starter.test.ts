// A starter of 0.9 has its own copies of the supervisor, the deploy command and the server's lifecycle.
import { expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../support/folders/temporary-folders.js';
import { expectFailed, Machine } from './deploys/machine.js';
import { earlierStarter, projections, throwingUpgrade } from './deploys/releases.js';

it.each([
  ['earlier', 'latest'],
  ['latest', 'earlier'],
])("the %s starter's supervisor deploys the %s starter, and falls back to either", async (own, other) => {
  const machine = await Machine.create(testFolder());
  onTestFinished(() => machine.stop());
  for (const [name, changes] of Object.entries({ earlier: [earlierStarter], latest: [] })) {
    machine.addRelease(name, [...changes, projections('points')]);
    machine.addRelease(`broken-${name}`, [...changes, projections('points'), throwingUpgrade(false)]);
  }
  const fallBack = async (from: string, to: string) => {
    await expectFailed(machine.runScript(`broken-${from}`, 'deploy', ['--skip-plan']), 1, 'is serving again');
    expect(await machine.serving()).toMatchObject({ release: machine.pathOf(to) });
  };
  await machine.supervise(own).prints(' serves ');
  machine.clients.start();
  await machine.clients.moreWrites();

  await fallBack(other, own);
  const deploying = machine.runScript(other, 'deploy');
  await machine.expectDeployed(other, deploying);
  expect(deploying.output()).toContain('changes no stored data');
  await fallBack(own, other);
  await machine.expectDeployed(own, machine.runScript(own, 'deploy', ['--skip-plan']));
  await machine.clients.moreWrites();
  expect(machine.clients.retried).toEqual([]);
});
