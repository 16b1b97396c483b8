// Sends a starter the load that its README promises, from one token and on a simulated clock, and prints a `Soak`.
// It fails if a command is refused. With a scale below 1, the rates and the limits on outcomes shrink alike.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import * as single from '../../../cli/starter/app.js';
import * as cluster from '../../../cli/starter/cluster/app.js';
import { developmentConfig } from '../../../cli/starter/config.js';
import { hashicorpRaft } from '../../../src/entries/raft.js';
import { platform } from '../../../src/platform/platform.js';
import type { CommandsRequest, CommandsResponse } from '../../../src/web/protocol/commands.js';

export type Sample = ReturnType<typeof sample>;

export interface Soak {
  readonly samples: readonly Sample[];
  /** The table of each limit, or null for a limit of the whole store. */
  readonly limited: readonly (string | null)[];
  /** The reasons of the errors and warnings that `onError` has received. */
  readonly reported: readonly string[];
}

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** The longest title, in characters that take two bytes. */
const ADD = { name: 'add', input: { title: 'ж'.repeat(200) } };

const [starter, scenario, dir, address, factor] = process.argv.slice(2) as [string, string, string, string, string];
const scale = Number(factor);
const { retention, limits } = (starter === 'single' ? single : cluster).outcomeOptions;
limits.outcomeBytesPerUser = Math.ceil(limits.outcomeBytesPerUser * scale);
limits.outcomeBytesPerStore = Math.ceil(limits.outcomeBytesPerStore * scale);

// Expiry ignores a jump of the date alone, so the steady clock advances too. Timeouts and rate limits keep the real
// time, in which the requests come much faster.
let now = Date.now();
Object.assign(platform, { clock: () => now, steadyClock: () => now });
Object.assign(limits, { requestsPerSecond: Infinity, commandsPerSecond: Infinity });

const reported: string[] = [];
console.error = (error: Error & { reason?: string; code?: string }) => {
  // A busy machine can stall a node or its disk. `post` fails if the node does not recover.
  if (error.reason !== 'NodeStale') reported.push(error.reason ?? error.code ?? error.message);
};

async function open() {
  const config = { ...developmentConfig({}), isDeployed: true, dir } as const;
  if (starter === 'single') {
    const { store, handler } = await single.openApp(config);
    return { store, handler, close: () => store.close() };
  }
  const raft = hashicorpRaft({
    id: 'a',
    dir: join(dir, 'raft'),
    binary: resolve('raftd/bin/raftd'),
    address,
    bootstrap: { a: address },
  });
  const { node, handler } = await cluster.openApp(config, raft);
  await node.waitForRelease();
  return { store: node.store, handler, close: () => node.close() };
}

const app = await open();

async function post(body: CommandsRequest, attempts = 30): Promise<CommandsResponse['outcomes']> {
  const headers = { authorization: 'Bearer ada', 'content-type': 'application/json' };
  const init = { method: 'POST', headers, body: JSON.stringify(body) };
  const response = await app.handler(new Request('http://localhost/commands', init));
  const text = await response.text();
  // A node that a busy machine has stalled is not ready for a moment. The simulated time stands still meanwhile.
  if (response.status === 503 && starter === 'cluster' && attempts > 1) {
    console.warn(text);
    await sleep(1000);
    return post(body, attempts - 1);
  }
  assert.equal(response.status, 200, text);
  return (JSON.parse(text) as CommandsResponse).outcomes;
}

type Command = { readonly name: string; readonly input: unknown };

interface Load {
  /** The time between two rounds of concurrent commands. */
  readonly roundMs: number;
  readonly retentionMs: number;
  /** The README promises that a retry within this time does not run again. */
  readonly safeMs: number;
  readonly requestsOf: (round: readonly Command[]) => CommandsRequest[];
}

const COMMANDS_PER_ROUND = scale === 1 ? 50 : 5;

const IDS: Load = {
  roundMs: (1000 / 100 / scale) * COMMANDS_PER_ROUND,
  retentionMs: retention.idMs,
  safeMs: 5 * MINUTE_MS,
  requestsOf: (round) => [{ commands: round.map((command) => ({ ...command, id: randomUUID() })) }],
};

/** Each client leaves after one command, and never confirms its outcome. */
const CLIENTS: Load = {
  roundMs: (DAY_MS / 2000 / scale) * COMMANDS_PER_ROUND,
  retentionMs: retention.sessionMs,
  safeMs: 14 * DAY_MS,
  requestsOf: (round) => round.map((command) => ({ client: randomUUID(), commands: [{ ...command, sequence: 1 }] })),
};

const ADDS: readonly Command[] = Array.from({ length: COMMANDS_PER_ROUND }, () => ADD);

async function sendRound({ roundMs, requestsOf }: Load, round: readonly Command[]) {
  const outcomes = await Promise.all(requestsOf(round).map((request) => post(request)));
  now += Math.round(roundMs);
  return outcomes.flat();
}

/** Returns the values of the commands. */
async function runRound(load: Load, round: readonly Command[]): Promise<unknown[]> {
  return (await sendRound(load, round)).map((outcome) => {
    assert(outcome.status === 'accepted', JSON.stringify(outcome));
    return outcome.value;
  });
}

/** At full scale, the window of 100,000 batches must fill before the last period, which takes the clients four. */
const PERIODS = scale === 1 ? 5 : 3;

/** Adds and deletes tasks for some retention periods. Retries one command for as long as that must be safe. */
async function soak(load: Load): Promise<Sample[]> {
  const start = now;
  const retried = load.requestsOf([ADD])[0]!;
  await post(retried);
  const samples: Sample[] = [];
  while (samples.length < PERIODS) {
    if (now - start < load.safeMs) assert.equal((await post(retried))[0]!.repeated, true);
    const tasks = (await runRound(load, ADDS)) as (string | { id: string })[];
    const deletes = tasks.map((task) => ({ name: 'delete', input: { id: typeof task === 'string' ? task : task.id } }));
    await runRound(load, deletes);
    if (now - start >= (samples.length + 1) * load.retentionMs) samples.push(sample());
  }
  return samples;
}

/** Stores the largest outcomes of both loads together. At full scale, it continues until the table is full. */
async function fill(): Promise<Sample[]> {
  for (const load of [CLIENTS, IDS]) {
    const rounds = (1.05 * load.retentionMs) / load.roundMs;
    for (let i = 0; i < rounds; i++) await runRound(load, ADDS);
  }
  if (scale === 1) while (!reported.includes('QuotaReached')) await sendRound(IDS, ADDS);
  return [sample()];
}

function bytesIn(folder: string): number {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return paths.reduce((sum, path) => sum + (statSync(join(folder, path), { throwIfNoEntry: false })?.size ?? 0), 0);
}

function sample() {
  gc!();
  const { heapUsed, rss } = process.memoryUsage();
  const { stateBytes, windowBytes } = app.store.stats().memory!;
  const view = app.store.now();
  const outcomeRows = view['memoir.commandIds'].size + view['memoir.sessions'].size + view['memoir.outcomes'].size;
  return { batches: app.store.head, outcomeRows, heapUsed, rss, stateBytes, windowBytes, diskBytes: bytesIn(dir) };
}

const samples = await (scenario === 'both' ? fill() : soak(scenario === 'ids' ? IDS : CLIENTS));
const limited = app.store.stats().limits.map(({ table }) => table ?? null);
console.log(JSON.stringify({ samples, limited, reported } satisfies Soak));
app.handler.close();
await app.close();
