import { readFileSync, watchFile } from 'node:fs';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';

import { hashicorpRaft, type RaftConsensus, type RaftTls } from 'memoir/raft';

import { onError } from './app.ts';
import type { NodeConfig } from './node-config.ts';

/**
 * The same options serve every start. A node with data resumes. An empty node joins the cluster if a member has one,
 * and otherwise waits for all members, to found it with them. So a node that has lost its disk never founds a second
 * cluster, even while it is cut off.
 */
export function raftOf({ id, members, host, dir, tlsDir }: NodeConfig) {
  const advertise = members[id]!;
  const address = `${isIPv6(host) ? `[${host}]` : host}:${advertise.split(':').at(-1)}`;
  const security = tlsDir ? { tls: readTls(tlsDir) } : {};
  return hashicorpRaft({ id, dir: join(dir, 'raft'), address, advertise, bootstrap: members, ...security });
}

/** Loads renewed certificates. `watchFile` polls, so it follows the links that Kubernetes swaps to update a secret. */
export function watchCertificates(consensus: RaftConsensus, dir: string): void {
  const renew = async () => consensus.renewTls(readTls(dir));
  for (const name of ['ca.crt', 'tls.crt', 'tls.key'])
    watchFile(join(dir, name), { persistent: false }, () => void renew().catch(onError));
}

function readTls(dir: string): RaftTls {
  const read = (name: string) => readFileSync(join(dir, name));
  return { ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') };
}
