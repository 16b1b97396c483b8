import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';
import { median } from '../peers/statistics.js';
import type { Workload } from '../peers/workload.js';
import { MANY, type Case } from '../raft/workload.js';
import { FULL, SQLITE } from '../restart/cases.js';
import { figureOf } from '../restart/report.js';

export type Groups = Readonly<Record<string, Figures | undefined>>;

const CLUSTERS = ['memoir', 'etcd'];
const PEERS = ['memoir-default', 'memoir', 'go-memdb', SQLITE];

/** Two significant digits; nothing for what was not measured. */
function rough(value: number | undefined, suffix = ''): string {
  return value === undefined ? '' : `${digits(Number(value.toPrecision(2)))}${suffix}`;
}

function duration(ms: number | undefined): string {
  return ms !== undefined && ms >= 1000 ? rough(ms / 1000, ' s') : rough(ms, ' ms');
}

/** The median of the values that all rounds have measured. */
function pooled(figures: Figures, order: Order | undefined, name: string): number | undefined {
  const values = order === undefined ? [] : figures.series(order, name);
  return values.length === 0 ? undefined : median(values);
}

function medianOf(figures: Figures, options: Partial<Order> & { part: string }, name: string): number | undefined {
  const order = figures.find(options.part, options);
  return order && figures.median(order, name);
}

/** The README's table of a single store; undefined if the run lacks one of its main groups. */
export function headline({ memdb, commits, stored, fsm, restart, backup }: Groups): string | undefined {
  if (!memdb || !commits || !stored || !fsm) return undefined;
  const micros = (ns: number | undefined) => rough(ns && ns / 1000, ' µs');
  const inMemory = (workload: Workload) =>
    PEERS.map((peer) => micros(medianOf(memdb, { part: 'peers', peer }, workload)));
  const entry = ['memoir, default mode', 'memoir', 'go-memdb'].map((peer) =>
    micros(medianOf(fsm, { part: 'apply', peer }, 'move')),
  );
  const synced = (writers: number) =>
    PEERS.map((peer) => medianOf(commits, { part: 'commits', peer, writers }, 'ns')).map((ns) =>
      rough(ns && 1e9 / ns, '/s'),
    );
  const versions = (name: string) => duration(pooled(stored, stored.orders('storedReads').at(-1), name));
  const restarts = (part: string) => PEERS.map((peer) => restart && figureOf(restart, part, peer));
  const lossWindow = backup && pooled(backup, backup.find('lossWindow'), 'windows');
  return table(
    ['', 'memoir', "with `mode: 'production'`", 'go-memdb', 'SQLite'],
    [
      ['insert a row', ...inMemory('W2')],
      ['update a row', ...inMemory('W4a')],
      ['get a row', ...inMemory('W5hit')],
      ['read a range of 100 rows', ...inMemory('W7')],
      ['apply an entry, without Raft', ...entry, ''],
      ['synced commits, one at a time', ...synced(1)],
      ['synced commits, 64 in flight', ...synced(64)],
      ['read 100 versions of a row from cached files', '', versions('history'), '', versions('sqlite')],
      ['replay events into a projection', ...restarts('projection').map((rate) => rough(rate, '/s'))],
      [`open ${count(FULL.rows)} rows`, ...restarts('snapshot').map(duration)],
      ['open them after a kill', ...restarts('killed').map(duration)],
      ['loss window of an S3 backup', '', rough(lossWindow, ' s'), '', ''],
    ],
  );
}

/** The README's table of a cluster, with the callers on its leader; undefined if the run lacks its group. */
export function clusterHeadline({ raft }: Groups): string | undefined {
  if (raft === undefined) return undefined;
  const rates = (work: Case['work'], callers: number) =>
    CLUSTERS.map((peer) =>
      rough(medianOf(raft, { part: 'calls', peer, work, callers, role: 'leader' }, 'perSecond'), '/s'),
    );
  return table(
    ['three nodes', 'memoir, production', 'etcd'],
    [
      ['writes, one at a time', ...rates('write', 1)],
      [`writes, ${MANY} in flight`, ...rates('write', MANY)],
      ['linearizable reads, one at a time', ...rates('read', 1)],
      [`linearizable reads, ${MANY} in flight`, ...rates('read', MANY)],
      ['failover', ...CLUSTERS.map((peer) => duration(pooled(raft, raft.find('failover', { peer }), 'ms')))],
    ],
  );
}

/** The table by which users size a machine; undefined if the run lacks its group. */
export function sizing({ scale }: Groups): string | undefined {
  if (scale === undefined) return undefined;
  const withIndexes = scale.orders('rowMemory').filter(({ keep }) => keep !== 'all');
  const [bare, ...more] = withIndexes
    .toSorted((a, b) => Number(a['indexes']) - Number(b['indexes']))
    .map((order) => scale.median(order, 'bytes')!);
  const version = medianOf(scale, { part: 'versionMemory', size: 1, indexed: true }, 'bytes');
  return table(
    ['memory of', 'bytes'],
    [
      ['a row of seven short fields, with its primary key', rough(bare)],
      ['its entry in a secondary index, on average', rough((more.at(-1)! - bare!) / more.length)],
      ['an update of it, within the [window](glossary.md)', rough(version)],
    ],
  );
}
