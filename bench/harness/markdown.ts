import type { Ratio } from '../peers/statistics.js';

/** A table. The first column is left-aligned, the others right-aligned. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const rule = head.map((_, i) => (i === 0 ? '---' : '--:'));
  return [head, rule, ...rows].map(line).join('\n');
}

/** A number with three significant digits. */
export function digits(value: number | undefined): string {
  if (value === undefined || Number.isNaN(value)) return '';
  if (Math.abs(value) >= 1000) return Math.round(value).toLocaleString('en');
  return String(Number(value.toPrecision(3)));
}

/** An integer with thousands separators. */
export function count(value: number): string {
  return value.toLocaleString('en');
}

/** Bytes as GiB or MiB. */
export function size(bytes: number | undefined): string {
  if (bytes === undefined) return '';
  return bytes >= 2 ** 30 ? `${(bytes / 2 ** 30).toFixed(2)} GiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

/** A ratio, with its interval if it has one: that takes more than one round. */
export function shownRatio({ ratio, low, high }: Ratio): string {
  return low === high ? digits(ratio) : `${digits(ratio)} [${digits(low)}, ${digits(high)}]`;
}

/** The number of rounds behind a table. */
export function shownRounds(rounds: number): string {
  return rounds === 1 ? '1 round' : `${rounds} rounds`;
}
