import type { Figures } from '../harness/figures.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { median, ratioOf } from '../peers/statistics.js';
import { CASES, type Case } from './workload.js';

const HEAD = ['work', 'callers'];
const PERCENTILES = ['p50', 'p99'];

/** Returns the tables of the measured parts as Markdown. */
export function report(figures: Figures): string {
  const tables = Object.entries({ calls, failover, stability }).flatMap(([part, tableOf]) => {
    const peers = ['memoir', 'etcd'].filter((peer) => figures.find(part, { peer }) !== undefined);
    return peers.length === 0 ? [] : tableOf(figures, peers);
  });
  return tables.join('\n\n');
}

function calls(figures: Figures, peers: readonly string[]): string {
  const hasBoth = peers.length === 2;
  const orderOf = (peer: string, one: Case) => figures.find('calls', { peer, ...one })!;
  const shown = (peer: string, one: Case, name: string) => digits(figures.median(orderOf(peer, one), name));
  const ratesOf = (peer: string, one: Case) => figures.byRound(orderOf(peer, one), 'perSecond');

  const rates = table(
    [...HEAD, ...peers.map((peer) => `${peer}, per second`), ...(hasBoth ? ['× etcd'] : [])],
    CASES.map((one) => [
      ...titleOf(one),
      ...peers.map((peer) => shown(peer, one, 'perSecond')),
      ...(hasBoth ? [shownRatio(ratioOf(ratesOf('etcd', one), ratesOf('memoir', one)))] : []),
    ]),
  );
  const latencies = table(
    [...HEAD, ...PERCENTILES.flatMap((name) => peers.map((peer) => `${peer} ${name}, ms`))],
    CASES.map((one) => [
      ...titleOf(one),
      ...PERCENTILES.flatMap((name) => peers.map((peer) => shown(peer, one, name))),
    ]),
  );
  return `${rates}\n\n${latencies}`;
}

function failover(figures: Figures, peers: readonly string[]): string {
  const hasBoth = peers.length === 2;
  const times = peers.map((peer) => figures.series(figures.find('failover', { peer })!, 'ms'));
  const rowOf = (title: string, values: readonly number[]) => [
    title,
    ...values.map((ms) => digits(ms)),
    ...(hasBoth ? [digits(values[0]! / values[1]!)] : []),
  ];
  const medians = times.map((trials) => median(trials));
  const longest = times.map((trials) => Math.max(...trials));
  return table(
    [
      'time without writes after the leader freezes',
      ...peers.map((peer) => `${peer}, ms`),
      ...(hasBoth ? ['× etcd'] : []),
    ],
    [rowOf(`median of ${times[0]!.length}`, medians), rowOf('longest', longest)],
  );
}

function stability(figures: Figures): string {
  const names = ['minutes', 'writes', 'reads', 'elections'];
  const totalOf = (name: string) => figures.byRound(figures.find('stability')!, name).reduce((sum, one) => sum + one);
  return table(
    ['under full load', ...names],
    [['memoir', ...names.map((name) => totalOf(name).toLocaleString('en-US'))]],
  );
}

function titleOf({ work, role, callers }: Case): readonly string[] {
  return [`${work} on ${role === 'leader' ? 'the' : 'a'} ${role}`, count(callers)];
}
