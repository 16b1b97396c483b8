import type { DurationStats } from '../../core/facade.js';
import { HISTOGRAMS } from './definitions.js';
import type { MetricSources } from './named-store.js';
import { readSources } from './readings.js';
import type { Labels } from './sample.js';

/** The metrics in the text format of Prometheus (https://prometheus.io/docs/instrumenting/exposition_formats/). */
export function prometheusText(sources: MetricSources): string {
  const { stores, numbers } = readSources(sources);
  const lines: string[] = [];
  // All samples of a metric must be together, those of several stores, too.
  for (const [{ prometheus, kind, help }, samples] of numbers) {
    if (samples.length === 0) continue;
    lines.push(...headOf(prometheus, help, kind === 'counter' ? 'counter' : 'gauge'));
    for (const { labels, value } of samples) lines.push(line(prometheus, labels, value));
  }
  for (const { prometheus, help, source } of HISTOGRAMS) {
    const measured = stores.flatMap(({ name, stats }) => {
      const durations = stats.writes[source];
      return durations === undefined ? [] : [histogramLines(prometheus, { store: name }, durations)];
    });
    if (measured.length > 0) lines.push(...headOf(prometheus, help, 'histogram'), ...measured.flat());
  }
  return `${lines.join('\n')}\n`;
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
