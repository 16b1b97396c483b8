// Runs the class of `connect-standalone.sh`, whose arguments are the settings of the worker and of each connector.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { onTestFinished } from 'vitest';

import { freePorts } from '../../support/databases/database-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { TestProcess } from '../../support/processes/test-processes.js';
import { JAVA } from './broker.js';
import { PLUGINS } from './install.js';

export type Settings = Readonly<Record<string, string>>;

/** Starts Kafka Connect, which prints its errors and ends with the test. */
export async function startConnect(broker: string, connectors: readonly Settings[]): Promise<void> {
  const dir = testFolder();
  const [port] = await freePorts(1);
  const worker = {
    'bootstrap.servers': broker,
    listeners: `http://127.0.0.1:${port}`,
    'rest.advertised.host.name': '127.0.0.1',
    'key.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
    'offset.storage.file.filename': join(dir, 'offsets'),
    'plugin.path': PLUGINS,
    'plugin.discovery': 'service_load',
  };
  const files = [worker, ...connectors].map((settings, i) => {
    const file = join(dir, `${i}.properties`);
    const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
    writeFileSync(file, lines.join('\n'));
    return file;
  });
  // The scan of plugins reports Debezium's CloudEventsConverter, which these connectors do not use.
  const logging = ['defaultLogLevel=error', 'log.org.apache.kafka.connect.runtime.isolation=off'];
  const args = [...JAVA, ...logging.map((one) => `-Dorg.slf4j.simpleLogger.${one}`)];
  const main = 'org.apache.kafka.connect.cli.ConnectStandalone';
  const connect = new TestProcess([...args, main, ...files], {}, { command: 'java' });
  onTestFinished(() => connect.kill());
}
