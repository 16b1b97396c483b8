import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';

import { build } from 'esbuild';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';

import { freePorts } from '../../support/databases/database-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { TestProcess } from '../../support/processes/test-processes.js';
import { blocksIn } from '../../support/repository/doc-blocks.js';
import { root } from '../../support/repository/repository.js';
import type { Rows, Write } from './application.js';
import { startBroker } from './broker.js';

const PATH = 'examples/recipes/kafka.md';
export const PAGE = readFileSync(join(root, PATH), 'utf8');
export const PATIENCE = { interval: 500, timeout: 400_000 };

interface Built {
  readonly dir: string;
  readonly tables: readonly string[];
}

/** Before the tests of a file, bundles the application with the page's store, and its publisher for each table. */
export function buildRecipe(tables: readonly (keyof Rows)[]): Built {
  // Within the repository, so that the program finds the client.
  const dir = join(import.meta.dirname, '.compiled', crypto.randomUUID());
  const save = (name: string, text: string) => writeFileSync(join(dir, name), text);
  beforeAll(async () => {
    mkdirSync(dir, { recursive: true });
    const [publisher, store] = blocksIn({ path: PATH, text: PAGE });
    save('tsconfig.json', JSON.stringify({ extends: join(root, 'tsconfig.json'), include: [], files: ['prices.ts'] }));
    save('store.ts', store!.code.replace('./application', '../../application'));
    for (const table of tables) save(`${table}.ts`, publisher!.code.replaceAll('prices', table));
    const main = [
      ...tables.map((table) => `import './${table}.js';`),
      "import { serveWrites } from '../../application.js';",
      "import { store } from './store.js';",
      'serveWrites(store);',
    ];
    save('main.ts', main.join('\n'));
    // Without `ignoreAnnotations`, the repository's `sideEffects: false` would drop the publishers.
    const files = { entryPoints: [join(dir, 'main.ts')], outdir: dir, ignoreAnnotations: true };
    await build({ ...files, bundle: true, packages: 'external', platform: 'node', format: 'esm' });
  });
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  return { dir, tables };
}

/** Starts a broker, and creates the topics with the command of the page. */
export async function startWithTopics(dir: string, topics: readonly string[]) {
  const broker = await startBroker(dir);
  const [create] = /--create.*/.exec(PAGE.replaceAll('\\\n', ''))!;
  await Promise.all(
    topics.map((topic) => broker.tool('org.apache.kafka.tools.TopicCommand', create.replace('prices', topic))),
  );
  return broker;
}

export async function deployRecipe(built: Built) {
  const cwd = testFolder();
  const broker = await startWithTopics(cwd, built.tables);
  const [port] = await freePorts(1);
  const env = { APP_ENV: 'production', PORT: String(port), KAFKA_BROKER: `127.0.0.1:${broker.proxy.port}` };
  async function start(release: number): Promise<TestProcess> {
    const publisher = new TestProcess([join(built.dir, 'main.js')], { ...env, RELEASE: String(release) }, { cwd });
    onTestFinished(() => publisher.kill());
    expect(await publisher.opened()).toBe('listening');
    return publisher;
  }
  async function write(what: Write): Promise<Rows> {
    const request = { method: 'POST', body: new Uint8Array(serialize(what)), headers: { connection: 'close' } };
    const response = await fetch(`http://127.0.0.1:${port}`, request);
    return deserialize(Buffer.from(await response.arrayBuffer())) as Rows;
  }
  return { broker, start, write };
}
