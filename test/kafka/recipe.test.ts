import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { build } from 'esbuild';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../support/databases/database-cluster.js';
import { testFolder } from '../support/folders/temporary-folders.js';
import { TestProcess } from '../support/processes/test-processes.js';
import { blocksIn } from '../support/repository/doc-blocks.js';
import { root } from '../support/repository/repository.js';
import type { Price } from '../support/stores/priced-releases.js';
import { startBroker, type KafkaRecord } from './broker.js';
import type { Write } from './store.js';

const PAGE = 'docs/recipes/kafka.md';
const text = readFileSync(join(root, PAGE), 'utf8');
/** Within this package, so that the program finds the client. */
const BUILT = join(import.meta.dirname, '.compiled');
const PATIENCE = { interval: 200, timeout: 120_000 };

beforeAll(async () => {
  mkdirSync(BUILT, { recursive: true });
  const config = { extends: join(root, 'tsconfig.json'), include: [], files: ['recipe.ts'] };
  writeFileSync(join(BUILT, 'tsconfig.json'), JSON.stringify(config));
  writeFileSync(join(BUILT, 'recipe.ts'), blocksIn({ path: PAGE, text })[0]!.code.replace('./store', '../store'));
  const files = { entryPoints: [join(BUILT, 'recipe.ts')], outdir: BUILT };
  await build({ ...files, bundle: true, packages: 'external', platform: 'node', format: 'esm' });
});
afterAll(() => rmSync(BUILT, { recursive: true, force: true }));

/** What a reader holds who follows the page. */
function copyOf(records: readonly KafkaRecord[]): Record<string, Price> {
  const copy = new Map<string, Price>();
  for (const { key, value } of records)
    if (value === null) copy.delete(key);
    else copy.set(key, (JSON.parse(value) as { after: Price }).after);
  return Object.fromEntries(copy);
}

/** Starts a broker, and creates the topic with the command of the page. */
async function deploy() {
  const dir = testFolder();
  const broker = await startBroker(dir);
  await broker.tool('org.apache.kafka.tools.TopicCommand', /--create.*/.exec(text.replaceAll('\\\n', ''))![0]);
  const [port] = await freePorts(1);
  const env = { DATA_DIR: join(dir, 'data'), PORT: String(port), KAFKA_BROKER: `127.0.0.1:${broker.proxy.port}` };
  async function start(release: number): Promise<TestProcess> {
    const publisher = new TestProcess([join(BUILT, 'recipe.js')], { ...env, RELEASE: String(release) });
    onTestFinished(() => publisher.kill());
    expect(await publisher.opened()).toBe('listening');
    return publisher;
  }
  async function write(what: Write): Promise<Record<string, Price>> {
    const request = { method: 'POST', body: JSON.stringify(what), headers: { connection: 'close' } };
    const rows = (await (await fetch(`http://127.0.0.1:${port}`, request)).json()) as Price[];
    return Object.fromEntries(rows.map((row) => [JSON.stringify(row.id), row]));
  }
  const read = () => broker.readWithKcat('prices');
  /** Writes, and waits until the topic has exactly the rows of the store. */
  async function publish(what: Write): Promise<Record<string, Price>> {
    const rows = await write(what);
    await expect.poll(async () => copyOf(await read()), PATIENCE).toEqual(rows);
    return rows;
  }
  return { broker, start, write, read, publish };
}

const prices = (count: number, fields: Partial<Price>): Price[] =>
  Array.from({ length: count }, (_, i) => ({ id: `p${i}`, amount: i, ...fields }));

it('compiles with the types of the client', () => {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const { status, stdout } = spawnSync(process.execPath, [tsc, '-p', BUILT], { encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});

it('keeps the topic exact through a deletion, erasures, a migration, and kills of both sides', async () => {
  const { broker, start, write, read, publish } = await deploy();
  const first = await start(1);
  // More for each partition than Kafka takes in one batch, or the recipe reads in one fetch.
  await publish({ put: prices(1500, { note: 'x'.repeat(2500) }) });
  await publish({ put: [{ id: 'thé', amount: 5 }], remove: 'p1' });
  await publish({ erase: 'p1499' });

  // The broker has all rows of the load, but the publisher is killed before the tombstone arrives.
  const lost = broker.proxy.lose('"p2"', false);
  await write({ erase: 'p2' });
  await lost;
  await first.kill();
  const second = await start(1);
  await publish({});

  await broker.kill();
  await write({ put: [{ id: 'cake', amount: 7 }] });
  await write({ erase: 'p3' });
  await broker.start();
  await publish({});
  expect(await second.terminate()).toBe(0);

  const third = await start(2);
  const rows = await publish({});
  expect(rows).toMatchObject({ '"thé"': { amount: 500 }, '"cake"': { amount: 700 } });
  expect(await third.terminate()).toBe(0);

  // No other row was ever missing from the topic.
  const records = await read();
  const deleted = records.filter(({ value }) => value === null).map(({ key }) => key);
  expect(new Set(deleted)).toEqual(new Set(['"p1"', '"p1499"', '"p2"', '"p3"']));
  expect(copyOf(await broker.readWithConsoleConsumer('prices', records.length))).toEqual(rows);
});

it('lets compaction remove an erased row, loads into a compacted topic, and stops without a broker', async () => {
  const { broker, start, write, read, publish } = await deploy();
  const first = await start(1);
  await publish({ put: [...prices(20, {}), { id: 'ada', amount: 1, note: 'Lovelace' }] });
  await publish({ erase: 'ada' });
  expect(JSON.stringify(await read())).toContain('Lovelace');
  // Compaction leaves the last batch of a former producer in the log, without records.
  await first.terminate();
  const second = await start(1);

  const sooner = 'max.compaction.lag.ms=100,delete.retention.ms=100';
  await broker.tool('kafka.admin.ConfigCommand', `--alter --topic prices --add-config ${sooner}`);
  let amount = 100;
  const keysAfterWrite = async () => {
    await write({ put: prices(20, { amount: amount++ }) });
    return (await read()).map(({ key }) => key);
  };
  await expect.poll(keysAfterWrite, PATIENCE).not.toContain('"ada"');
  expect(Object.keys(await publish({ erase: 'p0' }))).toHaveLength(19);

  await broker.kill();
  await write({ remove: 'p1' });
  expect(await second.terminate()).toBe(0);
});
