import { createStore, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { serve, sessionTables } from 'memoir/server';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import * as single from '../../../cli/starter/app.js';
import * as cluster from '../../../cli/starter/cluster/app.js';
import { developmentConfig } from '../../../cli/starter/config.js';
import { readHead } from '../../../src/storage/s3/head.js';
import { ClaimingProgram } from '../../support/logs/claiming-program.js';
import { MemoryBucket } from '../../support/logs/memory-bucket.js';

const tables = {
  tasks: table(z.object({ id: z.int() }), { primaryKey: 'id', limits: { rows: 1 } }),
  ...sessionTables(),
};
const commands = { add: commandOn(tables)(z.int(), (tx, id) => void tx.tasks.insert({ id }), { allow: true }) };
const user = { id: 'ada' };
const options = { commands, authenticate: () => ({ user }) };

async function serveNode() {
  const { onError } = cluster;
  const node = await openNode({ tables, commands, onError, consensus: localCluster().member('a') });
  onTestFinished(() => node.close());
  await node.waitForRelease();
  return serve(node, { ...options, onError });
}

it.each(['single', 'cluster'])('the %s starter logs one refusal a minute while its table is full', async (starter) => {
  const logged = vi.spyOn(console, 'error').mockImplementation(() => {});
  const uptime = vi.spyOn(process, 'uptime').mockReturnValue(0);
  onTestFinished(() => void vi.restoreAllMocks());
  const { onError } = single;
  const handler =
    starter === 'cluster' ? await serveNode() : serve(createStore({ tables, onError }), { ...options, onError });
  onTestFinished(() => handler.close());
  const add = (input: number) =>
    handler(
      new Request('http://localhost/commands', {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ id: `${input}`, name: 'add', input }),
      }),
    );
  const refusals = () => logged.mock.calls.filter(([error]) => String(error).includes('delete rows first'));

  for (const id of [1, 2, 3, 4]) await add(id);
  expect(refusals()).toHaveLength(1);
  uptime.mockReturnValue(61);
  for (const id of [5, 6]) await add(id);
  expect(refusals()).toHaveLength(2);
});

it('the single starter releases its claim on the backup bucket if the server fails to start', async () => {
  const { log, bucket } = new ClaimingProgram(new MemoryBucket());
  await expect(single.openApp({ ...developmentConfig({}), secret: 'short' }, log)).rejects.toThrow('secret');
  expect((await readHead(bucket))!.claim!.end).toBeDefined();
});
