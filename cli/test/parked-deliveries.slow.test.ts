// What the operator of each starter has for a parked delivery: a health path, and the script `parked`.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { effects, openStore } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openControlSocket } from 'memoir/control';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { localCluster } from 'memoir/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { healthChecks } from '../../src/tools/lifecycle/health.js';
import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { buildProgram } from '../../test/support/processes/build-program.js';
import { adminHandler } from '../starter/cluster/admin.js';
import { tables } from '../starter/cluster/definitions/schema.js';
import { root } from './support/memoir.js';

const Added = z.object({ id: z.string() });
const events = { Added };
const onError = () => {};

type Send = (id: string) => void;

function definitionsOf(send: Send | undefined) {
  const on = { Added: ({ data }: { data: { id: string } }) => send!(data.id) };
  return {
    tables,
    events,
    environment: 'test',
    ...(send && { effects: [effects({ name: 'mails', events, retry: { times: 0 }, on })] }),
  };
}

async function startServer(dir: string, send?: Send) {
  const store = await openStore({ ...definitionsOf(send), log: fileLog({ dir }), onError });
  onTestFinished(() => store.close());
  const control = await openControlSocket(store, { dir });
  onTestFinished(() => control.close());
  const checks = healthChecks({ store } as never, undefined);
  return {
    add: (id: string) => store.transact((tx) => void tx.emit('Added', { id })),
    isHealthy: async (path: string) => checks.get(path)!(),
  };
}

/** The operator reaches a follower. */
async function startCluster(dir: string, send?: Send) {
  const cluster = localCluster();
  const commands = { add: commandOn(tables, events)(Added, (tx, data) => void tx.emit('Added', data)) };
  const open = (id: string) => openNode({ ...definitionsOf(send), commands, consensus: cluster.member(id), onError });
  const nodes = await Promise.all(['a', 'b', 'c'].map(open));
  onTestFinished(async () => void (await Promise.all(nodes.map((one) => one.close()))));
  await Promise.all(nodes.map((one) => one.waitForRelease()));
  const node = nodes.find((one) => one.status().leader !== one.status().id)!;
  mkdirSync(join(dir, 'state'));
  const control = await openControlSocket(node, { dir: join(dir, 'state') });
  onTestFinished(() => control.close());
  const admin = createServer(adminHandler(node as never, undefined as never));
  await once(admin.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void admin.close());
  const url = `http://127.0.0.1:${(admin.address() as AddressInfo).port}`;
  return {
    add: (id: string) => node.run('add', { id }),
    isHealthy: async (path: string) => (await fetch(url + path, { method: 'HEAD' })).ok,
  };
}

async function parked(dir: string, ...args: string[]): Promise<string> {
  const script = await buildProgram(join(root, 'cli/starter/scripts/parked.ts'));
  return (await promisify(execFile)(process.execPath, [script, ...args], { env: { DATA_DIR: dir } })).stdout;
}

describe.each([
  ['a server', startServer],
  ['a cluster', startCluster],
])('%s', (_, start) => {
  it('shows parked deliveries, and lets the operator retry one and skip another', async () => {
    const dir = testFolder();
    const send = vi.fn<Send>(() => {
      throw new Error('no such address');
    });
    const { add, isHealthy } = await start(dir, send);
    expect(await isHealthy('/health/deliveries')).toBe(true);
    await add('first');
    await add('second');
    const keys = async () =>
      [...(await parked(dir)).matchAll(/^'(.+)'\n {2}mails, Added: .*no such address$/gm)].map(([, key]) => key!);
    await expect.poll(keys, { timeout: 20_000 }).toHaveLength(2);
    expect([await isHealthy('/health'), await isHealthy('/health/deliveries')]).toEqual([true, false]);

    const [first, second] = await keys();
    send.mockReset().mockImplementation(() => {});
    await parked(dir, 'skip', second!);
    await parked(dir, 'retry', first!);
    await expect.poll(() => send.mock.calls).toEqual([['first']]);
    expect(await isHealthy('/health/deliveries')).toBe(true);
    const refusal = { code: 1, stderr: expect.stringContaining('there is no delivery') };
    await expect(parked(dir, 'retry', second!)).rejects.toMatchObject(refusal);
  });

  it('has no parked deliveries without effects', async () => {
    const dir = testFolder();
    const { isHealthy } = await start(dir);
    expect([await isHealthy('/health/deliveries'), await parked(dir)]).toEqual([true, 'No delivery is parked.\n']);
  });
});

it('refuses wrong arguments, and says if no server is running', async () => {
  await expect(parked(testFolder(), 'skip')).rejects.toMatchObject({ code: 2 });
  await expect(parked(testFolder())).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('No server') });
});
