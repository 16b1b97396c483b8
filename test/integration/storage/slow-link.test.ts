/** Every shared log over a network with 20 Mbit/s and a delay of 300 ms. They mostly wait, so they run together. */
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';
import { describe, it } from 'vitest';

import { openStore, table } from '../../../src/entries/index.js';
import { etcdLog } from '../../../src/entries/log-etcd.js';
import { jetstreamLog } from '../../../src/entries/log-jetstream.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import type { SharedLogOptions, SharedLogPlan } from '../../../src/entries/log-shared.js';
import { DatabaseCluster } from '../../support/databases/database-cluster.js';
import { PostgresServer } from '../../support/databases/postgres-server.js';
import { SlowProxy } from '../../support/databases/slow-proxy.js';

interface Engine {
  readonly name: string;
  start(): Promise<{ readonly urls: readonly string[]; stop(): Promise<void> }>;
  log(url: string, options: SharedLogOptions): SharedLogPlan;
  /** What its protocol makes of a byte of a block. */
  readonly bytesPerByte: number;
}

const engines: readonly Engine[] = [
  {
    name: 'etcd',
    start: () => DatabaseCluster.start('etcd', { nodes: 1 }),
    log: (url, options) => etcdLog({ endpoints: [url], ...options }),
    bytesPerByte: 1,
  },
  {
    name: 'JetStream',
    start: () => DatabaseCluster.start('nats', { nodes: 1 }),
    log: (url, options) => jetstreamLog({ servers: [url], replicas: 1, ...options }),
    bytesPerByte: 4 / 3,
  },
  {
    name: 'PostgreSQL',
    start: () => PostgresServer.start().then((server) => ({ urls: [server.url], stop: () => server.stop() })),
    log: (url, options) => postgresLog({ connectionString: url, ...options }),
    bytesPerByte: 4 / 3,
  },
];

const LINK = { bitsPerSecond: 20e6, roundTripMs: 300 };
const ROW_BYTES = 1_000_000;
/** Large rows in the snapshot, and in blocks after it. Small blocks come between them, so that many are requested. */
const [IN_SNAPSHOT, SMALL, IN_BLOCKS] = [5, 100, 24];

const tables = { notes: table(t.strict({ id: t.number, text: t.string }), { primaryKey: 'id' }) };

describe.concurrent.each(engines)('a log in $name', ({ start, log, bytesPerByte }) => {
  it('is opened, followed and written over a slow link', async ({ expect, onTestFinished }) => {
    const database = await start();
    const proxy = await SlowProxy.start(database.urls[0]!, LINK);
    onTestFinished(async () => void (await Promise.all([proxy.stop(), database.stop()])));
    const errors: unknown[] = [];
    const open = async (url: string) => {
      const options = { name: 'slow', writers: 'many', keep: { batches: 1 }, snapshotEvery: { batches: 1e6 } } as const;
      const store = await openStore({
        tables,
        log: log(url, options),
        retain: options.keep,
        onError: (error) => void errors.push(error),
      });
      onTestFinished(() => store.close());
      return store;
    };
    const near = await open(database.urls[0]!);
    let rows = 0;
    const insert = (store: typeof near, bytes: number) => {
      const row = { id: ++rows, text: String(rows).padEnd(bytes, 'x') };
      return store.transact((tx) => void tx.notes.insert(row));
    };
    for (let i = 0; i < IN_SNAPSHOT; i++) await insert(near, ROW_BYTES);
    await near.saveSnapshot();
    for (let i = 0; i < SMALL; i++) await insert(near, 10);
    for (let i = 0; i < IN_BLOCKS; i++) await insert(near, ROW_BYTES);

    const far = await open(proxy.url);
    expect(far.now().notes.count()).toBe(rows);
    // Finding the first and the last block takes some reads, but retries must not pile up.
    expect(proxy.receivedBytes).toBeLessThan(1.7 * bytesPerByte * (IN_SNAPSHOT + IN_BLOCKS) * ROW_BYTES);

    await far.waitFor((await insert(near, ROW_BYTES)).offset);
    await near.waitFor((await insert(far, ROW_BYTES)).offset);
    for (let id = 1; id <= rows; id++)
      expect(far.now().notes.get(id)?.text === near.now().notes.getOrThrow(id).text).toBe(true);
    // Its own block comes back, the checks of the append each read a large block, and each index reads blocks once.
    // After that, an idle store only checks every second that the log still has its last block.
    const receivedWhileIdle = async () => {
      const before = proxy.receivedBytes;
      await sleep(5_000);
      return proxy.receivedBytes - before;
    };
    await expect.poll(receivedWhileIdle, { timeout: 50_000 }).toBeLessThan(1.5 * bytesPerByte * ROW_BYTES);
    expect(errors).toEqual([]);
  });
});
