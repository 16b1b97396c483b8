// Compares the commits of tenants on one PostgreSQL pool with a prepared INSERT for each write.
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

import pg from 'pg';

import { PostgresServer } from '../../test/support/databases/postgres-server.js';
import { digits, shownRatio, table } from '../harness/markdown.js';
import { median } from '../peers/statistics.js';
import { insertPeer, memoirPeer, type Peer } from './peers.js';

const { values } = parseArgs({
  options: {
    smoke: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '9' },
    tenants: { type: 'string', default: '60' },
    /** The builds to compare, each as `name=<folder of the entries>`. */
    memoir: { type: 'string', multiple: true, default: ['memoir=dist'] },
  },
});
const ROUNDS = values.smoke ? 1 : Number(values.rounds);
const ROUND_MS = values.smoke ? 50 : 1500;
const TENANTS = Array.from({ length: Number(values.tenants) }, (_, i) => `tenant-${i}`);

interface Round {
  readonly perSecond: number;
  /** The processor time for a commit, in µs. */
  readonly clientCpu: number;
  readonly serverCpu: number;
}

// Workers of autovacuum would come and go during a round.
const server = await PostgresServer.start(['autovacuum=off']);
let lastId = 0;

/** The processor time of PostgreSQL's sessions and workers, in µs. */
function serverTime(): number {
  const [pid] = readFileSync(`${server.data}/postmaster.pid`, 'utf8').split('\n');
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ');
  return children.reduce((sum, child) => sum + parseInt(readFileSync(`/proc/${child}/schedstat`, 'utf8')) / 1000, 0);
}

/** Each tenant makes one write after the other. */
async function timeRound({ write }: Peer): Promise<Round> {
  const firstId = lastId;
  const serverBefore = serverTime();
  const cpuBefore = process.cpuUsage();
  const start = performance.now();
  await Promise.all(
    TENANTS.map(async (tenant) => {
      while (performance.now() - start < ROUND_MS) await write(tenant, ++lastId);
    }),
  );
  const commits = lastId - firstId;
  const { user, system } = process.cpuUsage(cpuBefore);
  return {
    perSecond: (1000 * commits) / (performance.now() - start),
    clientCpu: (user + system) / commits,
    serverCpu: (serverTime() - serverBefore) / commits,
  };
}

async function measure(connectionString: string): Promise<string> {
  const createPool = () => new pg.Pool({ connectionString, max: 10, idleTimeoutMillis: 0 });
  const peers = [await insertPeer(createPool())];
  for (const [name, entries] of values.memoir.map((build) => build.split('=')))
    peers.push(await memoirPeer(createPool(), name!, pathToFileURL(entries!).href, TENANTS));

  const rounds = new Map(peers.map((peer) => [peer, [] as Round[]]));
  // The first two rounds warm up.
  for (let round = -2; round < ROUNDS; round++) {
    for (const peer of round % 2 === 0 ? peers : peers.toReversed()) {
      const result = await timeRound(peer);
      if (round >= 0) rounds.get(peer)!.push(result);
    }
  }
  for (const peer of peers) await peer.close();

  const figures = (peer: Peer, name: keyof Round) => rounds.get(peer)!.map((round) => round[name]);
  const rows = peers.map((peer) => [
    peer.name,
    digits(median(figures(peer, 'perSecond'))),
    shownRatio(figures(peer, 'perSecond'), figures(peers[0]!, 'perSecond')),
    digits(median(figures(peer, 'clientCpu'))),
    digits(median(figures(peer, 'serverCpu'))),
  ]);
  return table([`${TENANTS.length} tenants`, 'commits/s', 'ratio', 'client µs/commit', 'server µs/commit'], rows);
}

try {
  console.log(await measure(server.url));
} finally {
  await server.stop();
}
