// A node of memoir with its callers. It answers the requests of member.ts until stdin ends.
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import * as t from 'io-ts';

import { table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';

import type { Load, Request, State, Timing } from './member.js';

interface NodeOrder {
  readonly id: string;
  readonly dir: string;
  readonly binary: string;
  readonly bootstrap: Readonly<Record<string, string>>;
}

const VALUE_BYTES = 100;
const TRANSACTION_ROWS = 8;

const { id, dir, binary, bootstrap } = JSON.parse(process.argv[2]!) as NodeOrder;
const Pair = t.strict({ key: t.string, value: t.string });
const tables = { pairs: table(Pair, { primaryKey: 'key' }) };
const command = commandOn(tables);
const node = await openNode({
  tables,
  commands: {
    put: command(Pair, (tx, pair) => void tx.pairs.put(pair)),
    putAll: command(t.array(Pair), (tx, pairs) => {
      for (const pair of pairs) tx.pairs.put(pair);
    }),
  },
  log: fileLog({ dir: join(dir, 'state') }),
  consensus: hashicorpRaft({ id, dir: join(dir, 'raft'), address: bootstrap[id]!, bootstrap, binary }),
});

function pairOf(n: number, keys: number): t.TypeOf<typeof Pair> {
  const key = `k${n % keys}`;
  return { key, value: `${key} ${n}`.padEnd(VALUE_BYTES, 'x') };
}

function write(n: number, keys: number): Promise<unknown> {
  return node.run('put', pairOf(n, keys));
}

function transact(n: number, keys: number): Promise<unknown> {
  const pairs = Array.from({ length: TRANSACTION_ROWS }, (_, i) => pairOf(TRANSACTION_ROWS * n + i, keys));
  return node.run('putAll', pairs);
}

async function read(n: number, keys: number): Promise<void> {
  const key = `k${n % keys}`;
  const pair = await node.read((db) => db.pairs.get(key));
  if (pair?.value.startsWith(`${key} `) !== true) throw new Error(`a read of ${key} returned ${JSON.stringify(pair)}`);
}

async function run({ work, callers, seconds, least, first, keys }: Load): Promise<Timing> {
  const call = { write, transact, read }[work];
  const latencies: number[] = [];
  const begin = performance.now();
  let started = 0;
  async function caller(): Promise<void> {
    let now = performance.now();
    while (now - begin < seconds * 1000 || started < least) {
      const before = now;
      await call(first + started++, keys);
      now = performance.now();
      latencies.push(now - before);
    }
  }
  await Promise.all(Array.from({ length: callers }, caller));
  const perSecond = (latencies.length * 1000) / (performance.now() - begin);
  const sorted = Float64Array.from(latencies).toSorted();
  const at = (share: number) => sorted[Math.ceil(sorted.length * share) - 1]!;
  return { calls: latencies.length, perSecond, p50: at(0.5), p99: at(0.99) };
}

async function state(): Promise<State> {
  const keys = await node.read((db) => db.pairs.size);
  const { leader, term, pid } = await node.consensus.status();
  return { isLeader: leader === id, term, keys, revision: node.store.head, pids: [process.pid, pid] };
}

function retryWrite(retryMs: number): Promise<object> {
  return new Promise((resolve) => {
    const timer = setInterval(() => void write(0, 1).then(end, console.error), retryMs);
    function end(): void {
      clearInterval(timer);
      resolve({});
    }
  });
}

function answer({ load, retryMs }: Request): Promise<object> {
  if (load !== undefined) return run(load);
  return retryMs === undefined ? state() : retryWrite(retryMs);
}

await node.waitForRelease();
for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await answer(JSON.parse(line) as Request)));
}
await node.close();
