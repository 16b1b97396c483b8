import type { Figures } from '../harness/figures.js';
import type { Order } from '../harness/launch.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { ratioOf } from '../peers/statistics.js';

const HEAD = ['per request', 'served, µs', 'time with recording', 'time of the replay', 'heap left by the replay, MB'];

/** Returns the results of this benchmark as Markdown. */
export function report(figures: Figures): string {
  const recorded = figures.orders('commands').filter(({ record }) => record === true);
  const rows = recorded.map((order) => commandsRow(figures, order));
  const fork = figures.find('fork')!;
  return [
    `**${count(Number(recorded[0]!['commands']))} transfers**, relative to serving them without recording:`,
    table(HEAD, rows),
    `**A fork of ${count(fork.rows)} rows** takes ${digits(figures.median(fork, 'forked'))} ms, ` +
      `and a copy through a snapshot ${digits(figures.median(fork, 'copied'))} ms.`,
  ].join('\n\n');
}

function commandsRow(figures: Figures, order: Order): readonly string[] {
  const plain = { ...order, record: false };
  const relative = (name: string) =>
    shownRatio(ratioOf(figures.byRound(plain, 'served'), figures.byRound(order, name)));
  return [
    String(order['perRequest']),
    digits((1000 * figures.median(plain, 'served')!) / Number(order['commands'])),
    relative('served'),
    relative('replayed'),
    digits(figures.median(order, 'bytes')! / 1e6),
  ];
}
