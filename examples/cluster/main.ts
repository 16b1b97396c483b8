/**
 * Three servers with one store, on etcd, NATS JetStream or PostgreSQL, all on this machine. A client opens tickets
 * while the server that writes and a node of the database are killed.
 *
 * `npm run example:cluster` uses etcd; add `jetstream` or `postgres` for the others. On Debian, install `etcd-server`,
 * `nats-server` or `postgresql`.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { freePorts } from '../../test/support/databases/database-cluster.ts';
import { startDatabase } from './database.ts';

interface Status {
  readonly role: string;
  readonly tickets: number;
  readonly hash: string;
}

const NAMES = [0, 1, 2];
const engine = process.argv[2] ?? 'etcd';

const database = await startDatabase(engine);
const ports = await freePorts(NAMES.length);
const servers: ChildProcess[] = [];
/** Set if a server has ended by itself. */
let failure: string | undefined;
try {
  for (const server of NAMES) start(server);
  await Promise.all(NAMES.map(async (server) => ready(server)));

  let opened = 0;
  let longestMs = 0;
  const ending = new AbortController();
  const client = (async () => {
    while (!ending.signal.aborted) {
      const before = performance.now();
      await openTicket(`ticket-${opened + 1}`);
      longestMs = Math.max(longestMs, performance.now() - before);
      opened++;
      await sleep(20);
    }
  })();

  await sleep(1000);
  await show('all are running');
  const writer = await writerOf();
  servers[writer]!.kill('SIGKILL');
  console.log(`server ${writer}, which writes, is killed`);
  await until(async () => (await writerOf()) !== -1);
  await show('another one writes');
  console.log(await database.fail());
  await sleep(3000);
  await show('the database goes on');
  start(writer);
  await Promise.all([database.repair(), ready(writer)]);
  ending.abort();
  await client;
  await show('all are back');
  const { tickets } = (await statusOf(writer)) ?? {};
  if (tickets !== opened) throw new Error(`${opened} tickets were opened, but the store has ${tickets}`);
  console.log(`${opened} tickets were opened, and none was lost; the longest wait was ${Math.round(longestMs)} ms`);
} finally {
  for (const server of servers) server.kill('SIGKILL');
  await database.stop();
}

function start(server: number): void {
  const script = join(import.meta.dirname, 'server.ts');
  const args = [...process.execArgv, script, engine, database.urls.join(','), String(ports[server])];
  servers[server] = spawn(process.execPath, args, { stdio: 'inherit' });
  servers[server].on('exit', (code) => {
    if (code !== null) failure = `server ${server} has ended with code ${code}`;
  });
}

/** Undefined if the server does not answer. */
async function statusOf(server: number): Promise<Status | undefined> {
  try {
    const response = await fetch(`http://127.0.0.1:${ports[server]}/tickets`, { signal: AbortSignal.timeout(5000) });
    return response.ok ? ((await response.json()) as Status) : undefined;
  } catch {
    return undefined;
  }
}

async function ready(server: number): Promise<void> {
  await until(async () => (await statusOf(server)) !== undefined);
}

/** The server that writes; -1 if there is none. */
async function writerOf(): Promise<number> {
  const all = await Promise.all(NAMES.map(statusOf));
  return all.findIndex((status) => status?.role === 'writer');
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  while (!(await holds())) {
    if (failure !== undefined) throw new Error(failure);
    await sleep(50);
  }
}

/** Asks one server after the other until the ticket is open. */
async function openTicket(id: string): Promise<void> {
  for (let server = 0; ; server = (server + 1) % NAMES.length) {
    const request = { method: 'POST', signal: AbortSignal.timeout(2000) };
    const response = await fetch(`http://127.0.0.1:${ports[server]}/tickets/${id}`, request).catch(() => undefined);
    if (response?.ok === true) return;
    await sleep(20);
  }
}

async function show(what: string): Promise<void> {
  console.log(`\n${what}`);
  for (const server of NAMES) {
    const status = await statusOf(server);
    const { role, tickets, hash } = status ?? { role: 'down', tickets: '', hash: '' };
    console.log(`  server ${server}  ${role.padEnd(6)}  ${String(tickets).padStart(5)}  ${hash.slice(0, 8)}`);
  }
}
