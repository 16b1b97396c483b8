// The settings are from https://kafka.apache.org/documentation/#brokerconfigs. The classes are those that the scripts
// in the folder `bin` of Kafka's distribution run.

import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { onTestFinished } from 'vitest';

import { freePorts } from '../../support/databases/database-cluster.js';
import { LossyProxy } from '../../support/databases/lossy-proxy.js';
import { TestProcess } from '../../support/processes/test-processes.js';
import { CLASS_PATH_FILE } from './install.js';

/** The value of a tombstone is null. */
export interface KafkaRecord {
  readonly key: string;
  readonly value: string | null;
}

export const JAVA = [
  '-Xmx512m',
  '-XX:+UseSerialGC',
  '-XX:TieredStopAtLevel=1',
  '-cp',
  readFileSync(CLASS_PATH_FILE, 'utf8'),
];

async function run(command: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(command, args, { maxBuffer: 2 ** 28 })).stdout;
}

/** Parses lines with a key, a tab, and a value or `NULL`. */
const recordsIn = (output: string): KafkaRecord[] =>
  [...output.matchAll(/^(.*)\t(.*)$/gm)].map(([, key, value]) => ({
    key: key!,
    value: value === 'NULL' ? null : value!,
  }));

const settings = (dir: string, [direct, proxied, controller]: readonly number[], proxy: number) => `
node.id=1
process.roles=broker,controller
controller.quorum.voters=1@127.0.0.1:${controller}
controller.listener.names=CONTROLLER
inter.broker.listener.name=DIRECT
listeners=DIRECT://127.0.0.1:${direct},PROXIED://127.0.0.1:${proxied},CONTROLLER://127.0.0.1:${controller}
advertised.listeners=DIRECT://127.0.0.1:${direct},PROXIED://127.0.0.1:${proxy}
listener.security.protocol.map=DIRECT:PLAINTEXT,PROXIED:PLAINTEXT,CONTROLLER:PLAINTEXT
log.dirs=${join(dir, 'kafka')}
auto.create.topics.enable=false
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=200
log.cleaner.dedupe.buffer.size=4000000
`;

/** Starts a broker, which the publisher reaches through a proxy. Both end with the test. */
export async function startBroker(dir: string) {
  const ports = await freePorts(3);
  const address = `127.0.0.1:${ports[0]}`;
  const proxy = await LossyProxy.start(`kafka://127.0.0.1:${ports[1]}`);
  onTestFinished(() => proxy.stop());
  const file = join(dir, 'server.properties');
  writeFileSync(file, settings(dir, ports, proxy.port));
  await run('java', [...JAVA, 'kafka.tools.StorageTool', 'format', '-t', 'bWVtb2lyLWthZmthLXRlcw', '-c', file]);

  let server: TestProcess;
  async function start(): Promise<void> {
    const logging = ['logFile=System.out', 'defaultLogLevel=warn', 'log.kafka.server.KafkaRaftServer=info'];
    const args = [...JAVA, ...logging.map((one) => `-Dorg.slf4j.simpleLogger.${one}`), 'kafka.Kafka', file];
    server = new TestProcess(args, {}, { command: 'java' });
    await server.until(() => server.lines.some((line) => line.includes('Kafka Server started')));
  }
  onTestFinished(() => server.kill());
  await start();

  const tool = (main: string, args: string) =>
    run('java', [...JAVA, main, '--bootstrap-server', address, ...args.trim().split(/\s+/)]);
  return {
    address,
    proxy,
    start,
    kill: () => server.kill(),
    tool,
    async writeWithKcat(topic: string, records: readonly { key: string; value?: string }[]) {
      const input = join(dir, 'records');
      writeFileSync(input, records.map(({ key, value = '' }) => `${key}\t${value}\n`).join(''));
      await run('kcat', ['-P', '-b', address, '-t', topic, '-K', '\t', '-Z', '-l', input]);
    },
    readWithKcat: async (topic: string) =>
      recordsIn(await run('kcat', ['-C', '-b', address, '-t', topic, '-e', '-q', '-Z', '-f', '%k\t%s\n'])),
    async readWithConsoleConsumer(topic: string, count: number) {
      const format = '--formatter-property print.key=true --formatter-property null.literal=NULL';
      const args = `--topic ${topic} --from-beginning --max-messages ${count} ${format}`;
      return recordsIn(await tool('org.apache.kafka.tools.consumer.ConsoleConsumer', args));
    },
  };
}
