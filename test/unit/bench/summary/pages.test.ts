import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { Figures } from '../../../../bench/harness/figures.js';
import { GROUPS } from '../../../../bench/summary/groups.js';
import { CHART, chartOf, PAGES, SECTION, sectionsOf, withSections } from '../../../../bench/summary/pages.js';
import { checkPublishable, merged, readPublished, ROUNDS_MIN } from '../../../../bench/summary/published.js';
import { root } from '../../../support/repository/repository.js';

const textOf = (page: string) => readFileSync(join(root, page), 'utf8');
/** Without the padding that the formatter adds to tables. */
const unpadded = (text: string) => text.replaceAll(/ +/g, ' ').replaceAll(/-{2,}/g, '-');

const run = (groups = {}) => ({
  made: '2026-01-02T03:04:05Z',
  machine: { cpu: 'Z80', cores: 2, memory: 2 ** 30 },
  versions: { node: '20.1.0', go: 'go version go1.19.8 linux/amd64', lmdb: '3.0.0' },
  commit: '0123456789ab',
  steal: 0.012,
  groups,
});
const timed = (part: string, peer: string, round: number, ms: number) => ({
  order: { part, rows: 1000, events: 6000, heap: 1, peer },
  round,
  figures: { ms, updates: 400 },
});

/** JSON lines take 100 ms in the median, production mode twice as long, and the default mode three times. */
const restart = [50, 300, 100].flatMap((ms, round) => [
  ...['snapshot', 'killed', 'scan'].map((part) => timed(part, 'plain', round, ms)),
  timed('scan', 'better-sqlite3', round, 1.5 * ms),
  ...['snapshot', 'killed', 'projection', 'pipeline', 'changes'].flatMap((part) => [
    timed(part, 'memoir', round, 2 * ms),
    timed(part, 'memoir-default', round, 3 * ms),
  ]),
]);

describe('the figures in the documentation', () => {
  const published = readPublished();
  const measured = Object.keys(published!.groups);

  it.each(PAGES)('are those of the published run: %s', (page) => {
    const expected = withSections(textOf(page), published === undefined ? {} : sectionsOf(published));
    expect(unpadded(textOf(page)), 'Run npm run bench -- pages').toBe(unpadded(expected));
  });

  it.each(PAGES)('have no negative or undefined value: %s', (page) => {
    expect(textOf(page).match(/\| +(?:-\d|NaN|Infinity|undefined).*/g)).toBe(null);
  });

  it('are those of the chart', () => {
    expect(textOf(CHART), 'Run npm run bench -- pages').toBe(chartOf(published!));
    expect(textOf('docs/reference/performance.md')).toContain(`](${CHART.replace('docs', '..')})`);
  });

  it.each(measured)('have enough rounds: %s', (group) => {
    const samples = published!.groups[group]!;
    const figures = new Figures(samples);
    // Memory is the same in each round, and all rounds read the same logs.
    const once = new Set(['plainRows', 'rowMemory', 'versionMemory', 'storedWrite']);
    const repeated = samples.filter(({ order }) => !once.has(order.part));
    expect(repeated.filter(({ order }) => figures.rounds(order) < ROUNDS_MIN)).toEqual([]);
  });

  it('show every group of the run', () => {
    const shown = new Set(PAGES.flatMap((page) => [...textOf(page).matchAll(SECTION)].map(([, name]) => name)));
    expect(shown).toEqual(
      new Set([...Object.keys(GROUPS), 'headline', 'clusterHeadline', 'sizing', 'machine', 'origin']),
    );
    // An earlier version can have had other groups.
    const { version } = JSON.parse(textOf('package.json')) as { version: string };
    const expected = published!.versions['memoir'] === version ? Object.keys(GROUPS) : measured;
    expect(measured.toSorted()).toEqual(expected.toSorted());
  });
});

describe('a page', () => {
  const page = 'a\n<!-- restart:begin -->\nstale\n<!-- restart:end -->\nb\n<!-- origin:begin --><!-- origin:end -->';

  it('gets medians, ratios and their origin between its markers', () => {
    const text = withSections(page, sectionsOf(run({ restart })));
    expect(text).toMatch(/^a\n<!-- restart:begin -->\n\n.*1,000 rows.*3 rounds[^]*<!-- restart:end -->\nb\n/);
    expect(text).toContain('| after a kill | 200 | 300 | 100 |  | 2 | 3 |');
    expect(text).toContain('| build a pipeline | 30,000 | 20,000 | 60,000 | 40,000 | 2 | 3 |');
    expect(text).toContain(
      'Measured on 2026-01-02, 2 × Z80, 1 GiB, Node 20.1.0, Go 1.19.8, lmdb 3.0.0. Steal time: 1.2 %',
    );
    expect(text).not.toContain('stale');
  });

  it('keeps no figures of a group that the run lacks', () => {
    expect(withSections(page, sectionsOf(run()))).toMatch(/restart:begin -->\n\nNot measured/);
  });
});

describe('the headline tables', () => {
  it('have the restart, replay, the loss window and failover, with the values of all rounds pooled', () => {
    const rounds = (part: string, name: string, ...values: number[][]) =>
      values.map((own, round) => ({ ...timed(part, 'memoir', round, 0), series: { [name]: own } }));
    const backup = rounds('lossWindow', 'windows', [1, 1.1], [9]);
    const raft = rounds('failover', 'ms', [900], [1300, 5000]);
    const { headline, clusterHeadline } = sectionsOf(run({ ...readPublished()!.groups, restart, backup, raft }));
    expect(headline).toContain('| open them after a kill | 300 ms | 200 ms |  |  |');
    expect(headline).toContain('| replay events into a projection | 20,000/s | 30,000/s |  | 40,000/s |');
    expect(headline).toContain('| loss window of an S3 backup |  | 1.1 s |');
    expect(clusterHeadline).toContain('| failover | 1.3 s |  |');
  });
});

describe('the chart', () => {
  it('has bars in proportion to the median rates, and none for a store that was not measured', () => {
    const sample = (peer: string, round: number, ns: number) => ({
      order: { part: 'peers', rows: 1000, heap: 1, peer },
      round,
      figures: { W1: ns, W2: ns, W4a: ns, W5hit: ns, W6: ns, W7: ns },
    });
    const others = [1000, 9000, 2000].flatMap((ns, i) => [sample('memoir', i, ns), sample('go-memdb', i, 5 * ns)]);
    const svg = chartOf(run({ others }))!;
    const bars = [...svg.matchAll(/<rect x="\d+" y="\d+" width="(\d+)".*\n<text.*>(.*)</g)].map(([, ...bar]) => bar);
    expect(bars).toEqual(
      Array.from({ length: 6 }, () => [
        ['165', '500'],
        ['33', '100'],
      ]).flat(),
    );
    expect(svg).toContain('1,000 rows and four indexes. Longer is faster. Medians of 3 rounds.');
    expect(svg).not.toContain('LokiJS');
  });
});

describe('publishing', () => {
  it.each(['0123456789ab-dirty', 'unknown'])('refuses the commit %s', (commit) => {
    expect(() => checkPublishable(commit, undefined)).toThrow('commit your changes');
  });

  it('replaces single groups only at the same commit', () => {
    expect(() => checkPublishable('0123456789ab', run())).not.toThrow();
    expect(() => checkPublishable('ba9876543210', run())).toThrow('without --only');
    expect(merged(run({ restart: [], live: [] }), run({ restart })).groups).toEqual({ restart, live: [] });
  });
});
