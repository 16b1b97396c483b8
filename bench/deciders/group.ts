import { inTurn, type Group } from '../harness/group.js';
import { count, digits, table } from '../harness/markdown.js';
import { EMMETT, MEMOIR, peerTitle } from '../harness/peer-titles.js';
import { prepareEmmett } from '../peers/prepare.js';
import { LENGTHS } from './account.js';

const PLACES = { memory: 'in memory', disk: 'on disk' };
const PEERS = [MEMOIR, EMMETT];

export const deciders: Group = {
  prepare: prepareEmmett,
  measure(round, smoke) {
    const sizes = { rows: smoke ? 1000 : LENGTHS.at(-1)!, ms: smoke ? 20 : 600, heap: 4096 };
    const orders = Object.keys(PLACES).flatMap((part) => PEERS.map((peer) => ({ part, peer, ...sizes })));
    return inTurn('deciders', orders, round);
  },
  report(figures) {
    const rows = Object.entries(PLACES).flatMap(([part, title]) =>
      LENGTHS.filter((length) => length <= figures.sizes.rows).map((length) => [
        `${title}, ${count(length)} events`,
        ...PEERS.map((peer) => digits(figures.median(String(length), { part, peer }))),
      ]),
    );
    return table(['commands per second on one stream', ...PEERS.map(peerTitle)], rows);
  },
};
