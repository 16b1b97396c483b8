import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { expect, it, onTestFinished } from 'vitest';

import { DatabaseCluster, freePorts } from '../../../support/databases/database-cluster.js';
import { LossyProxy } from '../../../support/databases/lossy-proxy.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { buildPrograms } from '../../../support/processes/build-program.js';
import { TestProcess } from '../../../support/processes/test-processes.js';
import { blocksIn } from '../../../support/repository/doc-blocks.js';
import { root } from '../../../support/repository/repository.js';

const PAGE = 'examples/recipes/jetstream.md';

/** Builds each block of the page, and returns the paths of the programs. */
function buildRecipe(dir: string): Promise<string[]> {
  symlinkSync(join(root, 'node_modules'), join(dir, 'node_modules'), 'junction');
  const blocks = blocksIn({ path: PAGE, text: readFileSync(join(root, PAGE), 'utf8') });
  const sources = blocks.map(({ code, line }) => {
    const source = join(dir, `line-${line}.ts`);
    writeFileSync(source, code);
    return source;
  });
  return buildPrograms(sources);
}

/** Starts a broker, which the publisher reaches through a proxy. Everything ends with the test. */
async function deploy() {
  const dir = testFolder();
  const broker = await DatabaseCluster.start('nats', { nodes: 1 });
  onTestFinished(() => broker.stop());
  const url = broker.urls[0]!;
  const proxy = await LossyProxy.start(url);
  onTestFinished(() => proxy.stop());
  const [publisher, reader] = await buildRecipe(dir);
  const [port] = await freePorts(1);
  const start = (program: string, env: NodeJS.ProcessEnv): TestProcess => {
    const started = new TestProcess([program], env);
    onTestFinished(() => started.kill());
    return started;
  };
  return {
    broker,
    proxy,
    url,
    startReader: () => start(reader!, { NATS_URL: url }),
    async startPublisher(this: void) {
      const env = { DATA_DIR: join(dir, 'data'), PORT: String(port), NATS_URL: `nats://127.0.0.1:${proxy.port}` };
      const started = start(publisher!, { ...env, APP_ENV: 'production' });
      expect(await started.opened()).toBe('listening');
      return started;
    },
    async place(this: void, id: string) {
      const body = JSON.stringify({ id, cents: 1250 });
      const answer = await fetch(`http://127.0.0.1:${port}`, {
        method: 'POST',
        body,
        headers: { connection: 'close' },
      });
      expect(answer.status).toBe(201);
    },
  };
}

async function connectTo(url: string) {
  const nats = await connect({ servers: url, reconnect: false });
  onTestFinished(() => nats.close());
  return nats;
}

it('the JetStream recipe stores each event once, although the publisher and the broker are killed', async () => {
  const { broker, proxy, url, startPublisher, startReader, place } = await deploy();
  const sent: string[] = [];
  const listener = await connectTo(url);
  listener.subscribe('shop.>', {
    callback: (_, message) => void sent.push(message.json<{ subject: string }>().subject),
  });
  await listener.flush();
  const untilSent = (subject: string) => expect.poll(() => sent, { timeout: 40_000 }).toContain(subject);

  // The broker gets the second event, but the publisher is killed without an answer.
  const first = await startPublisher();
  const lost = proxy.lose('order-o2', true);
  await place('o1');
  await place('o2');
  await lost;
  await first.kill();
  const second = await startPublisher();
  await place('o3');
  await untilSent('order-o3');
  expect(sent.filter((subject) => subject === 'order-o2').length).toBeGreaterThan(1);

  await broker.kill(0);
  await place('o4');
  await place('o5');
  await second.until(() => second.lines.some((line) => line.startsWith('cannot publish')));
  await broker.restart(0);

  const reader = startReader();
  await reader.until(() => reader.lines.some((line) => line.includes('order-o5')));
  expect(await second.terminate()).toBe(0);
  const ids = ['o1', 'o2', 'o3', 'o4', 'o5'];
  expect(reader.lines).toEqual(ids.map((id) => `Placed order-${id} {"id":"${id}","cents":1250}`));
  const { streams } = await jetstreamManager(await connectTo(url));
  expect((await streams.info('SHOP')).state.messages).toBe(ids.length);
});
