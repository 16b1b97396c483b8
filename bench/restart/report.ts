import type { Figures } from '../harness/figures.js';
import { count, digits, shownRatio, shownRounds, table } from '../harness/markdown.js';
import { ratioOf } from '../peers/statistics.js';
import { MEMOIRS, peerTitle } from '../summary/peer-titles.js';
import { OPENINGS, PLAIN, REPLAYS, SQLITE } from './cases.js';

const PEERS = [...MEMOIRS, PLAIN, SQLITE];
const HEAD = ['', ...PEERS.map(peerTitle), ...MEMOIRS.map((peer) => `${peerTitle(peer)}, × time of JSON lines`)];

function orderOf(figures: Figures, part: string, peer: string) {
  const isScan = part in REPLAYS && !MEMOIRS.includes(peer);
  return figures.find(isScan ? 'scan' : part, { peer });
}

/** The ms of an opening, or the events per second of a replay; undefined if the peer was not measured. */
export function figureOf(figures: Figures, part: string, peer: string): number | undefined {
  const order = orderOf(figures, part, peer);
  if (order === undefined) return undefined;
  const ms = figures.median(order, 'ms')!;
  return part in OPENINGS ? ms : (1000 * Number(order['events'])) / ms;
}

/** Returns the tables as Markdown. */
export function report(figures: Figures): string {
  const timesOf = (part: string, peer: string) => figures.byRound(orderOf(figures, part, peer)!, 'ms');
  const rowOf = ([part, title]: readonly [string, string]) => [
    title,
    ...PEERS.map((peer) => digits(figureOf(figures, part, peer))),
    ...MEMOIRS.map((peer) => shownRatio(ratioOf(timesOf(part, PLAIN), timesOf(part, peer)))),
  ];
  const killed = figures.find('killed')!;
  return [
    `**Opening ${count(killed.rows)} rows**, in ms; ${shownRounds(figures.rounds(killed))}. ` +
      `The kill comes ${digits(figures.median(killed, 'updates'))} updates after the snapshot:`,
    table(HEAD, Object.entries(OPENINGS).map(rowOf)),
    `**Replaying ${count(Number(killed['events']))} events**, in events per second:`,
    table(HEAD, Object.entries(REPLAYS).map(rowOf)),
  ].join('\n\n');
}
