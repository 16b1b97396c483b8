import type { Figures } from '../harness/figures.js';
import { inTurn, type Group } from '../harness/group.js';
import { digits, table } from '../harness/markdown.js';
import { PEERS } from '../raft/peers.js';
import { runNodes } from './cluster.js';

const CASES = ['unchanged', 'blocking', 'online'];
const PHASES = ['activation', 'rebuild'] as const;

const rowsOf = (smoke: boolean) => (smoke ? 1000 : 100_000);

/** @param columns the headings of the figures, by name */
function tableOf(figures: Figures, parts: readonly string[], columns: Readonly<Record<string, string>>): string {
  const rows = parts.map((part) => [
    part,
    ...Object.keys(columns).map((name) => digits(figures.median(name, { part }))),
  ]);
  return table(['ms', ...Object.values(columns)], rows);
}

export const rebuilds: Group = {
  measure(round, smoke) {
    const orders = CASES.map((part) => ({ part, rows: rowsOf(smoke), heap: 2048 }));
    return inTurn('rebuilds', orders, round);
  },
  report: (figures) =>
    tableOf(figures, CASES, {
      opening: 'opening',
      longestWrite: 'longest write afterwards',
      readable: 'until the table is readable',
    }),
};

export const clusterRebuilds: Group = {
  prepare: () => PEERS['memoir']!.prepare(),
  async measure(round, smoke) {
    const rows = rowsOf(smoke);
    const nodes = await runNodes(rows);
    const leader = nodes.find(({ isLeader }) => isLeader)!;
    return PHASES.map((part) => {
      const longestWrite = Math.max(...nodes.map((node) => node[part].longestWrite));
      return { order: { part, rows, heap: 0 }, round, figures: { ...leader[part], longestWrite } };
    });
  },
  report(figures) {
    // The leader can be the node that restarts last, so the activation has no figures of the leader.
    const cells = [
      ['longest write on any node, until the release is active', 'activation', 'longestWrite'],
      ['longest write on any node, during the rebuild', 'rebuild', 'longestWrite'],
      ['longest stall of the leader, during the rebuild', 'rebuild', 'longestBlock'],
      ['duration of the rebuild on the leader', 'rebuild', 'duration'],
    ] as const;
    return table(
      ['three nodes', 'ms'],
      cells.map(([label, part, name]) => [label, digits(figures.median(name, { part }))]),
    );
  },
};
