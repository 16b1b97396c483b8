import { inTurn, type Group } from '../harness/group.js';
import { measure } from '../harness/launch.js';
import { count, digits, table } from '../harness/markdown.js';
import { MEMOIRS, peerTitle, REPLAY_PEERS } from '../harness/peer-titles.js';
import { prepareReplayPeers } from '../peers/prepare.js';

const PEERS = [...MEMOIRS, ...REPLAY_PEERS];
const TITLES = { ms: 'ms', perSecond: 'transactions per second' };

export const replay: Group = {
  prepare: prepareReplayPeers,
  measure(round, smoke) {
    const sizes = { rows: smoke ? 2000 : 200_000, heap: 4096 };
    if (round === 1) measure('replay', { part: 'write', ...sizes }, round);
    const orders = PEERS.map((peer) => ({ part: 'build', ...sizes, peer }));
    return inTurn('replay', orders, round);
  },
  report(figures) {
    return table(
      [`a projection of ${count(figures.sizes.rows)} transactions`, ...PEERS.map(peerTitle)],
      Object.entries(TITLES).map(([name, title]) => [
        title,
        ...PEERS.map((peer) => digits(figures.median(name, { peer }))),
      ]),
    );
  },
};
