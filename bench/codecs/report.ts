import type { Figures } from '../harness/figures.js';
import { count, digits, shownRounds, table } from '../harness/markdown.js';
import { MODE_TITLES, MODES } from '../harness/mode.js';
import { median } from '../peers/statistics.js';

const LIBRARIES = ['io-ts', 'Zod', 'Valibot', 'ArkType'];

/** Returns the table of schema libraries as Markdown. */
export function report(figures: Figures): string {
  const order = figures.find('schemas')!;
  const rows = LIBRARIES.map((library) => [
    library,
    ...[...MODES, 'validation'].map((name) => digits(median(figures.series(order, `${library}.${name}`)))),
  ]);
  const rounds = shownRounds(figures.series(order, 'io-ts.production').length);
  return [
    `**An insert of seven fields**, in ns; ${count(order.rows)} rows, one per transaction, ${rounds}:`,
    table(['library', ...MODES.map((mode) => MODE_TITLES[mode]), "the library's validation alone"], rows),
  ].join('\n\n');
}
