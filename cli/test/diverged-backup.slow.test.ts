import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openControlSocket } from 'memoir/control';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir } from './support/memoir.js';

const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const commands = { ping: commandOn(tables)(t.null, () => undefined) };

async function startNode(dir: string) {
  const consensus = localCluster().member('a');
  const node = await openNode({ tables, commands, log: fileLog({ dir }), consensus, onError: () => undefined });
  await node.waitForRelease();
  return node;
}

it('warns before a cluster is restored from the backup of a diverged node', async () => {
  const [dir, diverged, backup] = [testFolder(), testFolder(), join(testFolder(), 'backup')];
  await (await startNode(diverged)).close();
  writeFileSync(join(diverged, 'memoir-agreement'), '{"divergedAt":7}');
  await memoir('backup', diverged, backup);
  const node = await startNode(dir);
  const control = await openControlSocket(node, { dir });
  onTestFinished(() => control.close().then(() => node.close()));

  const err = expect.stringContaining('diverged from its cluster at entry 7');
  expect(await memoir('cluster', dir, 'restore', backup)).toMatchObject({ code: 2, err });
  expect(await memoir('cluster', dir, 'restore', backup, '--yes')).toMatchObject({ code: 0, err });
});
