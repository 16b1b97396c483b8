/**
 * A process with a store on a shared log: `tsx client.ts OPTIONS`. It prints a line when the store is open. When its
 * input ends, its clients commit one transaction after the other, and it prints one line of JSON with what they did.
 */
import { once } from 'node:events';

import * as t from 'io-ts';

import { openStore, table } from '../../src/entries/index.js';
import { openLog, type Engine } from '../../test/support/sharing/counters.js';

export interface ClientOptions {
  readonly engine: string;
  readonly urls: readonly string[];
  readonly name: string;
  readonly writers: 'one' | 'many';
  /** The number of transactions in flight; 0 for a process that only follows. */
  readonly clients: number;
  /** How long the clients run before the measurement, in s. */
  readonly warmup: number;
  readonly seconds: number;
}

export interface ClientResult {
  readonly transactions: number;
  /** How often bodies ran. */
  readonly runs: number;
  readonly p50: number;
  readonly p99: number;
}

const { engine, urls, name, writers, clients, warmup, seconds } = JSON.parse(process.argv[2]!) as ClientOptions;
const items = table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' });
const log = openLog(engine as Engine, urls, { name, writers });
const store = await openStore({ tables: { items }, log, mode: 'production' });

const text = 'x'.repeat(140);
let latencies: number[] = [];
let runs = 0;
console.log('open');
await once(process.stdin.resume(), 'end');
const end = performance.now() + (warmup + seconds) * 1000;
setTimeout(() => ([latencies, runs] = [[], 0]), warmup * 1000);
await Promise.all(
  Array.from({ length: clients }, async (_, client) => {
    for (let n = 0; performance.now() < end; n++) {
      const before = performance.now();
      let ownRuns = 0;
      await store.transact((tx) => {
        ownRuns++;
        tx.items.put({ id: `${process.pid}-${client}-${n % 100}`, text: `${n} ${text}` });
      });
      latencies.push(performance.now() - before);
      runs += ownRuns;
    }
  }),
);
if (clients === 0) await new Promise((resolve) => setTimeout(resolve, (warmup + seconds) * 1000));
latencies.sort((a, b) => a - b);
const at = (share: number): number => latencies[Math.floor(latencies.length * share)] ?? 0;
const result: ClientResult = { transactions: latencies.length, runs, p50: at(0.5), p99: at(0.99) };
console.log(JSON.stringify(result));
await new Promise((resolve) => setTimeout(resolve, 500)); // the others may still write
await store.close();
process.exit(0);
