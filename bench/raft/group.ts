import { freshFolder } from '../durable/folder.js';
import type { Group } from '../harness/group.js';
import { rotated, type Sample } from '../harness/launch.js';
import { digits, shownRatio, table } from '../harness/markdown.js';
import { measureFailovers } from './failover.js';
import type { FailoverMember } from './member.js';
import { HEAP, PEERS } from './peers.js';
import { Processes } from './processes.js';
import { CASES, FULL, measureCases, SMOKE } from './workload.js';

const NAMES = Object.keys(PEERS);
const WORK = {
  write: 'writes',
  forward: 'writes through a follower',
  transact: 'writes of eight rows',
  read: 'linearizable reads',
};

export const raft: Group = {
  prepare: () => Object.fromEntries(Object.values(PEERS).flatMap((peer) => Object.entries(peer.prepare()))),
  async measure(round, smoke) {
    const sizes = smoke ? SMOKE : FULL;
    const samples: Sample[] = [];
    for (const peer of rotated(NAMES, round)) {
      const order = { rows: sizes.keys, heap: HEAP, peer };
      for (const { work, callers, ...figures } of await inCluster(peer, (members) => measureCases(members, sizes)))
        samples.push({ order: { part: 'calls', ...order, work, callers }, round, figures });
      for (const failover of await inCluster(peer, (members) => measureFailovers(members, sizes.trials)))
        samples.push({ order: { part: 'failover', ...order }, round, figures: { failover } });
    }
    return samples;
  },
  report(figures) {
    const medians = (name: string, options = {}) =>
      NAMES.map((peer) => digits(figures.median(name, { peer, ...options })));
    const calls = CASES.map((one) => {
      const rates = (peer: string) => figures.values('perSecond', { peer, ...one });
      const title = `${WORK[one.work]}, ${one.callers} in flight`;
      return [title, ...medians('perSecond', one), shownRatio(rates('memoir'), rates('etcd')), ...medians('p99', one)];
    });
    const failovers = [
      ['median', ...medians('failover')],
      ['longest', ...NAMES.map((peer) => digits(Math.max(...figures.values('failover', { peer }))))],
    ];
    return [
      table(
        [
          'three nodes',
          ...NAMES.map((peer) => `${peer}, per second`),
          '× etcd',
          ...NAMES.map((peer) => `${peer} p99, ms`),
        ],
        calls,
      ),
      table(['ms without writes after the leader freezes', ...NAMES], failovers),
    ].join('\n\n');
  },
};

/** Starts a cluster, runs `body`, and stops it. */
async function inCluster<A>(peer: string, body: (members: readonly FailoverMember[]) => Promise<A>): Promise<A> {
  const processes = new Processes();
  try {
    return await body(await PEERS[peer]!.start(processes, freshFolder()));
  } catch (error) {
    console.error(processes.logs());
    throw error;
  } finally {
    await processes.stop();
  }
}
