import type { Figures } from '../harness/figures.js';
import { count, digits, shownRatio, table } from '../harness/markdown.js';
import { median, ratioOf } from '../peers/statistics.js';

const LOGS = ['folders', 'postgres'];

/** A label, the part and name of a figure, how it is converted, and its goal. */
type Line = readonly [label: string, part: string, name: string, convert?: (value: number) => number, goal?: string];

const inThousands = (value: number): number => value / 1000;
const perSecond = (ms: number): number => 1000 / ms;

const LINES: readonly Line[] = [
  ['under load: stores', 'load', 'stores'],
  ['… of which are open', 'load', 'open'],
  ['… limit of the heap, MiB', 'load', 'heap'],
  ['… peak resident memory, MB', 'load', 'resident', (bytes) => bytes / 1e6, '512'],
  ['… calls a second', 'load', 'call.ms', perSecond],
  ['… calls that open a store, %', 'load', 'misses', (share) => 100 * share],
  ['… 99th percentile of a call, ms', 'load', 'p99'],
  ['… stores whose writes were checked', 'load', 'checked'],
  ['a closed store on the disk, kB', 'load', 'closedBytes', inThousands],
  ['an open store in memory, kB', 'costs', 'bytes', inThousands, '150'],
  ['opening again, ms', 'costs', 'open.ms', Number, '5'],
  ['connections beside the pool', 'costs', 'connections', Number, '1'],
  ['idle, statements a second', 'costs', 'idle.statements', Number, '2'],
  ['idle, % of a core for all open stores', 'costs', 'idle.cpuMs', (ms) => ms / 10],
  ['wake-ups a second', 'waking', 'wake.ms', perSecond],
  ['commits a second over 60 stores', 'commits', 'commit.ms', perSecond],
];

const COSTS = [
  ['a call under load', 'load', 'call'],
  ['opening', 'costs', 'open'],
  ['a wake-up', 'waking', 'wake'],
  ['a first commit, alone', 'costs', 'lone'],
  ['a commit among 60', 'commits', 'commit'],
  ['a prepared INSERT', 'commits', 'insert'],
  ['an idle second', 'costs', 'idle'],
] as const;

/** Returns the results of this benchmark as Markdown. */
export function report(figures: Figures): string {
  const lines = LINES.map(([label, part, name, convert = Number, goal = '']) => [
    label,
    ...LOGS.map((log) => digits(convert(valueOf(figures, part, log, name)))),
    goal,
  ]);
  const costs = COSTS.map(([label, part, prefix]) => [
    label,
    digits(valueOf(figures, part, 'folders', `${prefix}.cpuMs`)),
    ...['cpuMs', 'serverMs', 'statements', 'walBytes'].map((name) =>
      digits(valueOf(figures, part, 'postgres', `${prefix}.${name}`)),
    ),
  ]);
  return [
    table(
      ['', 'folders', 'PostgreSQL', 'goal'],
      [...lines, ['… relative to a prepared INSERT', '', ratio(figures), '1']],
    ),
    table(['', 'CPU with folders, ms', 'with PostgreSQL', 'in its sessions', 'statements', 'WAL, bytes'], costs),
    table(['log', 'rows', 'commits', 'long strings', 'measured, kB', 'estimate over measured'], estimates(figures)),
  ].join('\n\n');
}

/** A figure, the median of a series, or an option of the job. NaN if there is none. */
function valueOf(figures: Figures, part: string, log: string, name: string): number {
  const order = figures.find(part, { log });
  if (order === undefined) return NaN;
  const series = figures.series(order, name);
  return series.length > 0 ? median(series) : (figures.median(order, name) ?? Number(order[name]));
}

function ratio(figures: Figures): string {
  const order = figures.find('commits', { log: 'postgres' });
  return order ? shownRatio(ratioOf(figures.series(order, 'commit.ms'), figures.series(order, 'insert.ms'))) : '';
}

function estimates(figures: Figures): readonly (readonly string[])[] {
  return figures.orders('estimate').map((order) => {
    const bytes = figures.median(order, 'bytes')!;
    const sizes = [order.rows, 1 + Number(order['repeats'])].map(count);
    const share = figures.median(order, 'estimated')! / bytes;
    return [String(order['log']), ...sizes, digits(Number(order['titleLength'])), digits(bytes / 1000), digits(share)];
  });
}
