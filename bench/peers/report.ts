import type { Figure, Results } from './results.js';
import type { Ratio } from './statistics.js';
import { TITLES } from './titles.js';
import { WORKLOADS } from './workload.js';

const BYTES: Readonly<Record<string, string>> = {
  row: 'bytes per row, without the row itself',
  copies: 'bytes per row for the copy of the row, if the store copies rows',
  update: 'bytes per update, with 1,000 open views',
  W12: 'serialized bytes per row, own format or msgpack',
};

interface Line {
  readonly name: string;
  readonly title: string;
  readonly figure: Figure;
}

const LINES: readonly Line[] = [
  ...WORKLOADS.map((name) => ({
    name,
    title: TITLES[name],
    figure: ({ ns }: { readonly ns: Readonly<Record<string, number>> }) => ns[name],
  })),
  ...Object.entries(BYTES).map(([name, title]) => ({
    name: 'bytes',
    title,
    figure: ({ bytes }: { readonly bytes: Readonly<Record<string, number>> }) => bytes[name],
  })),
];

/** Returns the tables for one number of rows as Markdown. */
export function report(results: Results): string {
  const rows = results.rows.toLocaleString('en');
  const parts = [`## ${rows} rows: medians in nanoseconds per operation`, medians(results)];
  if (results.peers.includes('go-memdb')) {
    parts.push(`## ${rows} rows: speedup and memory reduction compared with go-memdb [95 % interval]`);
    parts.push(
      ratios(
        results,
        results.peers.filter((peer) => peer !== 'go-memdb'),
        'go-memdb',
      ),
    );
  }
  const builds = results.peers.filter((peer) => peer.startsWith('memoir@'));
  if (builds.length > 0 && results.peers.includes('memoir'))
    parts.push(
      `## ${rows} rows: speedup and memory reduction compared with this build`,
      ratios(results, builds, 'memoir'),
    );
  return parts.join('\n\n');
}

function medians(results: Results): string {
  const lines = LINES.map(({ name, title, figure }) => [
    name,
    title,
    ...results.peers.map((peer) => rounded(results.median(peer, figure))),
  ]);
  return tableOf(['', '', ...results.peers], lines);
}

function ratios(results: Results, peers: readonly string[], than: string): string {
  const lines = LINES.map(({ name, title, figure }) => [
    name,
    title,
    ...peers.map((peer) => shown(results.ratio(peer, than, figure))),
  ]);
  return tableOf(['', '', ...peers], lines);
}

function shown(ratio: Ratio | undefined): string {
  return ratio === undefined ? '–' : `${rounded(ratio.ratio)} [${rounded(ratio.low)}, ${rounded(ratio.high)}]`;
}

function rounded(value: number | undefined): string {
  if (value === undefined) return '–';
  return Math.abs(value) >= 100 ? String(Math.round(value)) : String(Number(value.toPrecision(3)));
}

/** A Markdown table, without rows that have no values. */
function tableOf(head: readonly string[], lines: readonly (readonly string[])[]): string {
  const filled = lines.filter((line) => line.slice(2).some((cell) => cell !== '–'));
  const widths = head.map((_, i) => Math.max(3, ...[head, ...filled].map((line) => line[i]!.length)));
  const row = (cells: readonly string[]) => `| ${cells.map((cell, i) => cell.padEnd(widths[i]!)).join(' | ')} |`;
  return [row(head), row(widths.map((width) => '-'.repeat(width))), ...filled.map(row)].join('\n');
}
