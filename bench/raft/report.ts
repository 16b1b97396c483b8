import type { Figures } from '../harness/figures.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { ratioOf } from '../peers/statistics.js';
import { CASES, type Case } from './workload.js';

const HEAD = ['work', 'callers'];
const PERCENTILES = ['p50', 'p99'];

/** Returns the tables of rates and latencies as Markdown. */
export function report(figures: Figures): string {
  const peers = ['memoir', 'etcd'].filter((peer) => figures.find('calls', { peer }) !== undefined);
  const hasBoth = peers.length === 2;
  const orderOf = (peer: string, one: Case) => figures.find('calls', { peer, ...one })!;
  const median = (peer: string, one: Case, name: string) => digits(figures.median(orderOf(peer, one), name));
  const ratesOf = (peer: string, one: Case) => figures.byRound(orderOf(peer, one), 'perSecond');

  const rates = table(
    [...HEAD, ...peers.map((peer) => `${peer}, per second`), ...(hasBoth ? ['× etcd'] : [])],
    CASES.map((one) => [
      ...titleOf(one),
      ...peers.map((peer) => median(peer, one, 'perSecond')),
      ...(hasBoth ? [shownRatio(ratioOf(ratesOf('etcd', one), ratesOf('memoir', one)))] : []),
    ]),
  );
  const latencies = table(
    [...HEAD, ...PERCENTILES.flatMap((name) => peers.map((peer) => `${peer} ${name}, ms`))],
    CASES.map((one) => [
      ...titleOf(one),
      ...PERCENTILES.flatMap((name) => peers.map((peer) => median(peer, one, name))),
    ]),
  );
  return `${rates}\n\n${latencies}`;
}

function titleOf({ work, role, callers }: Case): readonly string[] {
  return [`${work} on ${role === 'leader' ? 'the' : 'a'} ${role}`, count(callers)];
}
