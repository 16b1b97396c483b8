/** A metric in the text format of Prometheus. */
export interface ParsedMetric {
  readonly type: string;
  readonly samples: {
    readonly name: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly value: number;
  }[];
}

const NAME = '[a-zA-Z_:][a-zA-Z0-9_:]*';
const LABEL = /([a-zA-Z_][a-zA-Z0-9_]*)="((?:[^"\\\n]|\\[\\"n])*)"(,|$)/y;
const SUFFIXES: Readonly<Record<string, string>> = { histogram: '(_bucket|_sum|_count)', counter: '', gauge: '' };

/**
 * Parses text by https://prometheus.io/docs/instrumenting/exposition_formats/. Throws if a line is malformed or
 * repeated, if the lines of a metric are not together, and if a histogram has no bucket `+Inf` or shrinking ones.
 */
export function parsePrometheus(text: string): ReadonlyMap<string, ParsedMetric> {
  if (!text.endsWith('\n')) throw new Error('the last line must end with a line feed');
  const metrics = new Map<string, ParsedMetric>();
  const seen = new Set<string>();
  let current: { name: string; metric: ParsedMetric } | undefined;
  let helped: string | undefined;
  for (const line of text.slice(0, -1).split('\n')) {
    const [, kind, name = '', rest = ''] = new RegExp(`^# (HELP|TYPE) (${NAME}) (.+)$`).exec(line) ?? [];
    if (kind === 'HELP') {
      if (metrics.has(name)) throw new Error(`${name} is in two places`);
      helped = name;
    } else if (kind === 'TYPE') {
      if (helped !== name || !(rest in SUFFIXES)) throw new Error(`unexpected: ${line}`);
      current = { name, metric: { type: rest, samples: [] } };
      metrics.set(name, current.metric);
    } else {
      const sample = new RegExp(`^(${NAME})(?:\\{(.*)\\})? ([-+0-9.eE]+|[+-]Inf|NaN)$`).exec(line);
      if (sample === null || current === undefined) throw new Error(`unexpected: ${line}`);
      if (!new RegExp(`^${current.name}${SUFFIXES[current.metric.type]}$`).test(sample[1]!))
        throw new Error(`${sample[1]} is not a sample of ${current.name}`);
      const labels = parseLabels(sample[2] ?? '');
      const key = `${sample[1]} ${Object.entries(labels).map(String).toSorted().join('\n')}`;
      if (seen.has(key)) throw new Error(`repeated: ${line}`);
      seen.add(key);
      current.metric.samples.push({ name: sample[1]!, labels, value: Number(sample[3]!.replace('Inf', 'Infinity')) });
    }
  }
  for (const [name, { type, samples }] of metrics) if (type === 'histogram') checkBuckets(name, samples);
  return metrics;
}

function parseLabels(text: string): Record<string, string> {
  const labels: Record<string, string> = {};
  for (LABEL.lastIndex = 0; LABEL.lastIndex < text.length;) {
    const found = LABEL.exec(text);
    if (found === null) throw new Error(`malformed labels: ${text}`);
    labels[found[1]!] = found[2]!.replace(/\\(.)/g, (_, character) => (character === 'n' ? '\n' : character));
  }
  return labels;
}

function checkBuckets(name: string, samples: ParsedMetric['samples']): void {
  const series = new Map<string, { limits: number[]; counts: number[] }>();
  for (const sample of samples) {
    const { le, ...labels } = sample.labels;
    const key = JSON.stringify(labels);
    const { limits, counts } = series.get(key) ?? { limits: [], counts: [] };
    series.set(key, { limits, counts });
    if (le !== undefined) {
      if (Number(le.replace('Inf', 'Infinity')) <= (limits.at(-1) ?? -1))
        throw new Error(`${name}: ${le} is misplaced`);
      limits.push(Number(le.replace('Inf', 'Infinity')));
      if (sample.value < (counts.at(-1) ?? 0)) throw new Error(`${name}: the bucket ${le} shrinks`);
      counts.push(sample.value);
    } else if (sample.name.endsWith('_count') && (limits.at(-1) !== Infinity || counts.at(-1) !== sample.value))
      throw new Error(`${name}: the bucket +Inf must equal the count`);
  }
}
