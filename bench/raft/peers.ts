import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import { freePorts } from '../../test/support/databases/database-cluster.js';
import { buildGo, goVersions } from '../harness/go.js';
import { build, driverCommand, ROOT } from '../harness/launch.js';
import { run } from '../peers/prepare.js';
import type { FailoverMember } from './member.js';
import type { Processes } from './processes.js';

/** A kind of cluster. */
interface Peer {
  /** Builds its programs, and returns their versions. */
  prepare(): Readonly<Record<string, string>>;
  /** Starts three members with their folders in `dir`. They answer once they have a leader. */
  start(processes: Processes, dir: string): Promise<readonly FailoverMember[]>;
}

/** `--max-old-space-size` of a node, in MiB. */
export const HEAP = 2048;

const IDS = ['a', 'b', 'c'];
const GO = join(import.meta.dirname, 'go');
export const RAFTD = join(import.meta.dirname, 'dist/raftd');
const ETCD_CLIENT = join(import.meta.dirname, 'dist/etcd-client');
const PINNED_ETCD = join(import.meta.dirname, 'dist/etcd');
const ETCD = process.env['ETCD'] ?? PINNED_ETCD;

/** A free address on loopback for each member, by id. */
export async function freeAddresses(): Promise<Readonly<Record<string, string>>> {
  const ports = await freePorts(IDS.length);
  return Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
}

const memoir: Peer = {
  prepare() {
    build();
    run(process.execPath, ['raftd/build.mjs', 'build', '--out', RAFTD], ROOT);
    return goVersions(RAFTD, { 'hashicorp/raft': 'github.com/hashicorp/raft' });
  },
  async start(processes, dir) {
    const bootstrap = await freeAddresses();
    return IDS.map((id) => {
      const order = { part: 'node', rows: 0, heap: HEAP, id, dir: join(dir, id), binary: RAFTD, bootstrap };
      return processes.startMember({ ...driverCommand('raft', order), name: `node ${id}` });
    });
  },
};

const etcd: Peer = {
  prepare() {
    if (ETCD === PINNED_ETCD) buildGo(GO, ETCD, 'go.etcd.io/etcd/server/v3');
    const version = etcdVersion();
    buildGo(GO, ETCD_CLIENT);
    return { etcd: version, ...goVersions(ETCD_CLIENT, { 'etcd client': 'go.etcd.io/etcd/client/v3' }) };
  },
  async start(processes, dir) {
    const forPeers = await freeAddresses();
    const forClients = await freeAddresses();
    return IDS.map((id) => {
      const args = [
        `--name=${id}`,
        `--data-dir=${join(dir, id)}`,
        `--listen-client-urls=http://${forClients[id]}`,
        `--advertise-client-urls=http://${forClients[id]}`,
        `--listen-peer-urls=http://${forPeers[id]}`,
        `--initial-advertise-peer-urls=http://${forPeers[id]}`,
        `--initial-cluster=${IDS.map((other) => `${other}=http://${forPeers[other]}`).join(',')}`,
        // Otherwise etcd spends time on a warning for every slow request.
        '--logger=zap',
        '--log-level=error',
      ];
      const pid = processes.startServer({ name: `etcd ${id}`, program: ETCD, args });
      return processes.startMember({ name: `client ${id}`, program: ETCD_CLIENT, args: [forClients[id]!] }, pid);
    });
  },
};

function etcdVersion(): string {
  const { status, stdout } = spawnSync(ETCD, ['--version'], { encoding: 'utf8' });
  const version = status === 0 ? /^etcd Version: (\S+)/.exec(stdout)?.[1] : undefined;
  if (version !== undefined) return version;
  throw new Error(`cannot run ${ETCD} as etcd: set ETCD to the path of etcd, or unset it to build the pinned version`);
}

export const PEERS: Readonly<Record<string, Peer>> = { memoir, etcd };
