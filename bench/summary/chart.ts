import type { Figures } from '../harness/figures.js';
import { count, digits, shownRounds } from '../harness/markdown.js';
import type { Workload } from '../peers/workload.js';

/** The panels, each with the unit of its rate. */
const PANELS: readonly (readonly [Workload, title: string])[] = [
  ['W1', 'Load: rows per ms'],
  ['W2', 'Insert: transactions per ms'],
  ['W4a', 'Update: transactions per ms'],
  ['W5hit', 'Get by id: rows per ms'],
  ['W6', 'Find by key: rows per ms'],
  ['W7', 'Range of 100: ranges per ms'],
];

const GREY = '#94a3b8';

/** The bars of each panel. */
const PEERS: readonly (readonly [peer: string, title: string, colour: string])[] = [
  ['memoir', 'memoir, production', '#2563eb'],
  ['memoir-default', 'memoir, default mode', '#93c5fd'],
  ['go-memdb', 'go-memdb, in Go', GREY],
  ['better-sqlite3', 'better-sqlite3', GREY],
  ['tanstack-db', 'TanStack DB', GREY],
  ['lokijs', 'LokiJS', GREY],
];

const COLUMNS = 3;

/** In pixels. A panel has room for the longest bar and its number. */
const MARGIN = 16;
const NAMES_WIDTH = 150;
const PANEL_WIDTH = 224;
const BAR_MAX = 165;
const LINE = 20;
const PANEL_HEIGHT = (PEERS.length + 2) * LINE;
const TOP = 44;

/** Draws the rates of memoir and other stores as SVG. The background is white, also on a dark page. */
export function chart(figures: Figures): string {
  const width = 2 * MARGIN + NAMES_WIDTH + COLUMNS * PANEL_WIDTH;
  const height = TOP + Math.ceil(PANELS.length / COLUMNS) * PANEL_HEIGHT;
  const first = figures.find('peers')!;
  const title =
    `Stores in memory with ${count(first.rows)} rows and four indexes. Longer is faster. ` +
    `Medians of ${shownRounds(figures.rounds(first))}.`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" ` +
      'font-family="system-ui, sans-serif" font-size="13" fill="#1f2937">',
    `<title>${title}</title>`,
    `<rect width="${width}" height="${height}" rx="8" fill="#ffffff"/>`,
    `<text x="${MARGIN}" y="26" font-size="14">${title}</text>`,
    ...PANELS.flatMap(([workload, name], i) => panel(figures, workload, name, i)),
    '</svg>\n',
  ].join('\n');
}

function panel(figures: Figures, workload: Workload, title: string, index: number): readonly string[] {
  const x = MARGIN + NAMES_WIDTH + (index % COLUMNS) * PANEL_WIDTH;
  const top = TOP + Math.floor(index / COLUMNS) * PANEL_HEIGHT;
  const bars = PEERS.flatMap(([peer, name, colour]) => {
    const order = figures.find('peers', { peer });
    return order === undefined ? [] : { name, colour, rate: 1e6 / figures.median(order, workload)! };
  });
  const highest = Math.max(...bars.map(({ rate }) => rate));
  return [
    `<text x="${x}" y="${top + 14}" font-weight="600">${title}</text>`,
    ...bars.flatMap(({ name, colour, rate }, i) => {
      const y = top + (i + 1) * LINE + 4;
      const length = Math.max(1, Math.round((BAR_MAX * rate) / highest));
      return [
        ...(index % COLUMNS === 0 ? [`<text x="${x - 8}" y="${y + 12}" text-anchor="end">${name}</text>`] : []),
        `<rect x="${x}" y="${y}" width="${length}" height="15" rx="2" fill="${colour}"/>`,
        `<text x="${x + length + 5}" y="${y + 12}">${digits(Number(rate.toPrecision(2)))}</text>`,
      ];
    }),
  ];
}
