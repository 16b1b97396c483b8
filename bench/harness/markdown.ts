import { median } from '../peers/statistics.js';

/** A table. The first column is left-aligned, the others right-aligned. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const rule = head.map((_, i) => (i === 0 ? '---' : '--:'));
  return [head, rule, ...rows].map(line).join('\n');
}

/** A number with three significant digits; nothing for NaN. */
export function digits(value: number): string {
  if (Number.isNaN(value)) return '';
  if (Math.abs(value) >= 1000) return Math.round(value).toLocaleString('en');
  return String(Number(value.toPrecision(3)));
}

/** An integer with thousands separators. */
export function count(value: number): string {
  return value.toLocaleString('en');
}

/** Bytes as GiB or MiB. */
export function size(bytes: number): string {
  return bytes >= 2 ** 30 ? `${(bytes / 2 ** 30).toFixed(2)} GiB` : `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

/** Two significant digits and a unit; nothing for NaN. */
export function rough(value: number, unit = ''): string {
  return Number.isNaN(value) ? '' : `${digits(Number(value.toPrecision(2)))}${unit}`;
}

/**
 * The ratio of two medians, with the lowest and the highest ratio of a pair of values. A median of those ratios would
 * disagree with the medians beside it, and a few rounds give no useful confidence interval.
 */
export function shownRatio(dividends: readonly number[], divisors: readonly number[]): string {
  const ratio = rough(median(dividends) / median(divisors));
  const ratios = dividends.map((value, i) => value / divisors[i]!);
  return ratios.length < 2 ? ratio : `${ratio} [${rough(Math.min(...ratios))}, ${rough(Math.max(...ratios))}]`;
}
