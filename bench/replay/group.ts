import { inTurn, type Group } from '../harness/group.js';
import { measure } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';
import { MEMOIR, peerTitle, REPLAY_PEERS } from '../harness/peer-titles.js';
import { prepareReplayPeers } from '../peers/prepare.js';

const PEERS = [MEMOIR, ...REPLAY_PEERS];

/** The peers run only the first case. */
const REPLAY_CASES = {
  'folds, from a folder': { part: 'folder', isPipeline: false },
  'a pipeline, from a folder': { part: 'folder', isPipeline: true },
  'folds, from memory': { part: 'memory', isPipeline: false },
  'a pipeline, from memory': { part: 'memory', isPipeline: true },
};

const peersOf = (position: number) => (position === 0 ? PEERS : [MEMOIR]);

export const replay: Group = {
  prepare: prepareReplayPeers,
  measure(round, smoke) {
    const sizes = { rows: smoke ? 2000 : 200_000, heap: 4096 };
    if (round === 1) measure('replay', { part: 'write', ...sizes }, round);
    const orders = Object.values(REPLAY_CASES).flatMap((one, i) =>
      peersOf(i).map((peer) => ({ ...one, ...sizes, peer })),
    );
    return inTurn('replay', orders, round);
  },
  report(figures) {
    return table(
      [`ms for ${count(figures.sizes.rows)} transactions`, ...PEERS.map(peerTitle)],
      Object.entries(REPLAY_CASES).map(([title, one], i) => [
        title,
        ...PEERS.map((peer) => (peersOf(i).includes(peer) ? digits(figures.median('ms', { ...one, peer })) : '')),
      ]),
    );
  },
};
