import type { Group } from '../harness/group.js';
import { rotated } from '../harness/launch.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { MEMDB, peerTitle } from '../harness/peer-titles.js';
import { measureRound } from './measure.js';
import { PEERS } from './options.js';
import { MEMOIR } from './places.js';
import { prepareMemdb, prepareSqlite, rowsFile } from './prepare.js';
import { Results } from './results.js';
import { TITLES } from './titles.js';
import type { Workload } from './workload.js';

const PUBLISHED: readonly Workload[] = ['W1', 'W2', 'W4a', 'W4b', 'W5hit', 'W6', 'W7', 'W8'];

export const memdb: Group = {
  prepare: () => ({ ...prepareMemdb(), ...prepareSqlite() }),
  async measure(round, smoke) {
    const rows = smoke ? 1000 : 100_000;
    const common = { rows, only: PUBLISHED, memory: false, lockstep: true, memoir: MEMOIR, cap: 20_000 };
    const data = rowsFile(rows);
    const peers = rotated(PEERS, round);
    const results = await measureRound(peers.map((peer) => ({ ...common, data, peer })));
    const samples = results.map((result, i) => ({ ...result, peer: peers[i]!, rows, round }));
    const [mismatch] = new Results(rows, samples).mismatches();
    if (mismatch !== undefined) throw new Error(`${mismatch.peer} and ${mismatch.of} differ in ${mismatch.workload}`);
    return samples.map(({ peer, ns }) => ({ order: { part: 'peers', rows, heap: 0, peer }, round, figures: ns }));
  },
  report(figures) {
    const rows = PUBLISHED.map((name) => [
      TITLES[name],
      ...PEERS.map((peer) => digits(figures.median(name, { peer }) / 1000)),
      shownRatio(figures.values(name, { peer: MEMDB }), figures.values(name, { peer: 'memoir' })),
    ]);
    return table(
      [`µs, with ${count(figures.sizes.rows)} rows`, ...PEERS.map(peerTitle), `times as fast as ${MEMDB}`],
      rows,
    );
  },
};
