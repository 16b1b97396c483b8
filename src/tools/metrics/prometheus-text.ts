import type { DurationStats } from '../../core/facade.js';
import { HISTOGRAMS, NUMBERS } from './definitions.js';
import type { NamedStore } from './named-store.js';
import type { Labels, Sample } from './sample.js';

/** The metrics in the text format of Prometheus (https://prometheus.io/docs/instrumenting/exposition_formats/). */
export function prometheusText(stores: readonly NamedStore[]): string {
  const all = stores.map(({ name, store, labels }) => ({ name, stats: store.stats(), labels }));
  const lines: string[] = [];
  // All samples of a metric must be together, those of several stores, too.
  for (const { prometheus, kind, help, read } of NUMBERS) {
    const samples = all.flatMap(({ name, stats, labels }) => read(stats, labels).map((one) => withStore(name, one)));
    if (samples.length === 0) continue;
    lines.push(...headOf(prometheus, help, kind === 'counter' ? 'counter' : 'gauge'));
    for (const { labels, value } of samples) lines.push(line(prometheus, labels, value));
  }
  for (const { prometheus, help, source } of HISTOGRAMS) {
    const measured = all.flatMap(({ name, stats }) => {
      const durations = stats.writes[source];
      return durations === undefined ? [] : [histogramLines(prometheus, { store: name }, durations)];
    });
    if (measured.length > 0) lines.push(...headOf(prometheus, help, 'histogram'), ...measured.flat());
  }
  return `${lines.join('\n')}\n`;
}

function withStore(name: string, { value, labels }: Sample): { readonly value: number; readonly labels: Labels } {
  return { value, labels: { store: name, ...labels } };
}

function headOf(name: string, help: string, type: 'counter' | 'gauge' | 'histogram'): readonly string[] {
  return [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`];
}

function histogramLines(name: string, labels: Labels, { count, seconds, buckets }: DurationStats): readonly string[] {
  return [
    ...buckets.map((one) => line(`${name}_bucket`, { ...labels, le: String(one.limit) }, one.count)),
    line(`${name}_bucket`, { ...labels, le: '+Inf' }, count),
    line(`${name}_sum`, labels, seconds),
    line(`${name}_count`, labels, count),
  ];
}

function line(name: string, labels: Labels, value: number): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`);
  return `${name}{${pairs.join(',')}} ${value}`;
}

const ESCAPES: Readonly<Record<string, string>> = { '\\': '\\\\', '"': '\\"', '\n': '\\n' };

function escaped(text: string): string {
  return text.replace(/[\\"\n]/g, (character) => ESCAPES[character]!);
}
