import { Figures } from '../harness/figures.js';
import { count, rough, table } from '../harness/markdown.js';
import { MEMDB, MEMOIR, SQLITE } from '../harness/peer-titles.js';
import { MANY } from '../raft/workload.js';
import { FULL } from '../restart/cases.js';
import type { Summary } from './published.js';

/** The groups that the README's table draws on. */
export const HEADLINE_GROUPS = ['memdb', 'commits', 'tpcc', 'scheduler', 'restart', 'fsm', 'raft'] as const;

const PEERS = [MEMOIR, SQLITE, MEMDB, 'etcd'];
const TPCC_PEERS: Readonly<Record<string, string>> = {
  [MEMOIR]: 'memoir',
  [SQLITE]: 'sqlite',
};

const SCHEDULER_PARTS: Readonly<Record<string, string>> = { [MEMOIR]: 'rebuild', [SQLITE]: 'sqlite' };

const micros = (ns: number) => rough(ns / 1000, ' µs');
const rate = (perSecond: number) => rough(perSecond, '/s');
const mebibytes = (bytes: number) => rough(bytes / 2 ** 20, ' MiB');
const duration = (ms: number) => (ms >= 1000 ? rough(ms / 1000, ' s') : rough(ms, ' ms'));

/** The README's table. Cells that were not measured are blank. */
export function headline(groups: Summary['groups']): string {
  const of = (group: (typeof HEADLINE_GROUPS)[number]) => new Figures(groups[group] ?? []);
  const row = (title: string, cellOf: (peer: string) => string) => [title, ...PEERS.map(cellOf)];
  const tpcc = (name: string, peer: string) => of('tpcc').median(name, { part: 'folder', peer: TPCC_PEERS[peer] });
  return table(
    ['', 'memoir', 'SQLite', 'go-memdb', 'etcd'],
    [
      row('update a row in memory', (peer) => micros(of('memdb').median('W4a', { peer }))),
      row('get a row in memory', (peer) => micros(of('memdb').median('W5hit', { peer }))),
      row('synced commits, 64 in flight', (peer) => rate(of('commits').median('perSecond', { peer, writers: 64 }))),
      row('derived from TPC-C (unaudited), synced, 32 in flight', (peer) => rate(tpcc('rate32', peer))),
      row('its resident memory', (peer) => mebibytes(tpcc('rss', peer))),
      row('its stored bytes per transaction', (peer) => rough(tpcc('bytes', peer))),
      row("rebuild a job scheduler's five projections, events", (peer) =>
        rate(of('scheduler').median('perSecond', { part: SCHEDULER_PARTS[peer] ?? peer })),
      ),
      row(`open ${count(FULL.rows)} rows after a kill`, (peer) =>
        duration(of('restart').median('ms', { part: 'killed', peer })),
      ),
      row('apply an entry in memory, without Raft', (peer) =>
        micros(of('fsm').median('move', { part: 'apply', peer })),
      ),
      row(`writes on three Raft nodes, ${MANY} in flight`, (peer) =>
        rate(of('raft').median('perSecond', { peer, work: 'write', callers: MANY })),
      ),
    ],
  );
}
