import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { root } from '../../support/repository/repository.js';
import type { Price, Write } from './application.js';
import type { KafkaRecord } from './broker.js';
import { buildRecipe, deployRecipe, PATIENCE } from './deployment.js';

const built = buildRecipe(['prices']);

const idOf = ({ key }: KafkaRecord): string => (JSON.parse(key) as { payload: Price }).payload.id;
const byId = (rows: readonly Price[]) =>
  Object.fromEntries(rows.map(({ id, amount, note }) => [id, { amount, note: note ?? null }]));

/** The rows of a reader that ignores tombstones, as Flink does. */
function copyOf(records: readonly KafkaRecord[]) {
  const copy = new Map<string, Price | null>();
  for (const { key, value } of records)
    if (value !== null) copy.set(key, (JSON.parse(value) as { payload: { after: Price | null } }).payload.after);
  return byId([...copy.values()].filter((row) => row !== null));
}

async function deploy() {
  const { broker, start, write } = await deployRecipe(built);
  const read = () => broker.readWithKcat('prices');
  /** Writes, and waits until the topic has exactly the rows of the store. */
  async function publish(what: Write) {
    const rows = byId((await write(what)).prices);
    await expect.poll(async () => copyOf(await read()), PATIENCE).toEqual(rows);
    return rows;
  }
  return { broker, start, write, read, publish };
}

const prices = (count: number, fields: Partial<Price>): Price[] =>
  Array.from({ length: count }, (_, i) => ({ id: `p${i}`, amount: i, ...fields }));

it('compiles with the types of the client', () => {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const { status, stdout } = spawnSync(process.execPath, [tsc, '-p', built.dir], { encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});

it('keeps the topic exact through a deletion, erasures, a migration, and kills of both sides', async () => {
  const { broker, start, write, read, publish } = await deploy();
  await broker.tool('org.apache.kafka.tools.ConfigCommand', '--alter --topic prices --delete-config max.message.bytes');
  const first = await start(1);
  // More for each partition than Kafka takes in one batch by default, or the recipe reads in one fetch.
  await publish({ put: prices(1500, { note: 'x'.repeat(2500) }) });
  await publish({ put: prices(12, { note: 'é'.repeat(150_000) }) });
  await publish({ put: [{ id: 'thé', amount: 5 }], remove: 'p1' });
  await publish({ erase: 'p1499' });

  // The publisher is killed before the deletion arrives.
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
  expect(rows).toMatchObject({ thé: { amount: 500 }, cake: { amount: 700 } });
  expect(await third.terminate()).toBe(0);

  // No other row was ever missing from the topic.
  const records = await read();
  const deleted = records.filter(({ value }) => value === null).map(idOf);
  expect(new Set(deleted)).toEqual(new Set(['p1', 'p1499', 'p2', 'p3']));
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

  const sooner = 'min.compaction.lag.ms=0,max.compaction.lag.ms=100,delete.retention.ms=100';
  await broker.tool('org.apache.kafka.tools.ConfigCommand', `--alter --topic prices --add-config ${sooner}`);
  let amount = 100;
  const keysAfterWrite = async () => {
    await write({ put: prices(20, { amount: amount++ }) });
    return (await read()).map(idOf);
  };
  await expect.poll(keysAfterWrite, PATIENCE).not.toContain('ada');
  expect(Object.keys(await publish({ erase: 'p0' }))).toHaveLength(19);
  await second.terminate();
  const third = await start(2);
  await publish({});

  await broker.kill();
  await write({ remove: 'p1' });
  expect(await third.terminate()).toBe(0);
});
