import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { GROUPS } from '../../../../bench/summary/groups.js';
import { PAGES, SECTION, sectionsOf, withSections } from '../../../../bench/summary/pages.js';
import {
  checkPublishable,
  compactJson,
  merged,
  readPublished,
  ROUNDS_MIN,
} from '../../../../bench/summary/published.js';
import { root } from '../../../support/repository/repository.js';

const textOf = (page: string) => readFileSync(join(root, page), 'utf8');
/** Without the padding that the formatter adds to tables. */
const unpadded = (text: string) => text.replaceAll(/ +/g, ' ').replaceAll(/-{2,}/g, '-');

const run = (groups = {}) => ({
  made: '2026-01-02T03:04:05Z',
  machine: { cpu: 'Z80', cores: 2, memory: 2 ** 30 },
  versions: { node: '20.1.0', go: '1.19.8', etcd: '3.0.0' },
  commit: '0123456789ab',
  rounds: 3,
  steal: 0.012,
  groups,
});

/** The ratio of the medians is 2, whereas the median of the rounds' ratios is 1.5. */
const commits = Object.entries({ memoir: [300, 400, 900], 'better-sqlite3': [200, 100, 1000] }).flatMap(
  ([peer, rates]) =>
    rates.map((perSecond, i) => ({
      order: { part: 'commits', rows: 1, heap: 1, peer, writers: 64 },
      round: i + 1,
      figures: { perSecond },
    })),
);

describe('the figures in the documentation', () => {
  const published = readPublished();
  const measured = Object.keys(published?.groups ?? {});

  it.each(PAGES)('are those of the published run: %s', (page) => {
    const expected = withSections(textOf(page), sectionsOf(published));
    expect(unpadded(textOf(page)), 'Run npm run bench -- pages').toBe(unpadded(expected));
  });

  it.each(PAGES)('have no negative or undefined value: %s', (page) => {
    expect(textOf(page).match(/\| +(?:-\d|NaN|Infinity|undefined).*/g)).toBe(null);
  });

  it.each(measured)('have enough rounds: %s', (group) => {
    expect(new Set(published!.groups[group]!.map(({ round }) => round)).size).toBe(published!.rounds);
    expect(published!.rounds).toBeGreaterThanOrEqual(ROUNDS_MIN);
  });

  it('show every group of the run', () => {
    const shown = new Set(PAGES.flatMap((page) => [...textOf(page).matchAll(SECTION)].map(([, name]) => name)));
    expect(shown).toEqual(new Set([...Object.keys(GROUPS), 'headline', 'machine', 'origin']));
    // An earlier version can have had other groups.
    const { version } = JSON.parse(textOf('package.json')) as { version: string };
    const expected = published?.versions['memoir'] === version ? Object.keys(GROUPS) : measured;
    expect(measured.toSorted()).toEqual(expected.toSorted());
  });
});

describe('a page', () => {
  const page = 'a\n<!-- commits:begin -->\nstale\n<!-- commits:end -->\nb\n<!-- origin:begin --><!-- origin:end -->';

  it('gets medians, ratios and their origin between its markers', () => {
    const text = withSections(page, sectionsOf(run({ commits })));
    expect(text).toMatch(/^a\n<!-- commits:begin -->\n\n[^]*<!-- commits:end -->\nb\n/);
    expect(text).toContain('| 64 in flight | 400 | 200 | 2 [0.9, 4] |');
    expect(text).toContain('Medians of 3 rounds, measured on 2026-01-02, 2 × Z80, 1 GiB, Node 20.1.0.');
    expect(text).toContain('go 1.19.8, etcd 3.0.0. Steal time: at most 1.2 %');
    expect(text).not.toContain('stale');
  });

  it('keeps no figures of a group that the run lacks', () => {
    expect(withSections(page, sectionsOf(run()))).toMatch(/commits:begin -->\n\nNot measured/);
  });
});

describe('the figures of a state machine', () => {
  it('keep single entries and groups apart', () => {
    const fsm = Object.entries({ apply: 40_000, groups: 20_000 }).map(([part, move]) => ({
      order: { part, rows: 1, heap: 1, peer: 'memoir' },
      round: 1,
      figures: { move },
    }));
    const sections = sectionsOf(run({ fsm }));
    expect(sections['fsm']).toContain('change a row | 40 |');
    expect(sections['fsm']).toContain('change a row, in groups of 64 | 20 |');
    expect(sections['headline']).toContain('without Raft | 40 µs |');
  });
});

describe('the headline table', () => {
  it('leaves the cells blank that were not measured', () => {
    const { headline } = sectionsOf(run({ commits }));
    expect(headline).toContain('| synced commits, 64 in flight | 400/s | 200/s |  |  |');
    expect(headline).toContain('| get a row in memory |  |  |  |  |');
  });
});

describe('publishing', () => {
  it.each(['0123456789ab-dirty', 'unknown'])('refuses the commit %s', (commit) => {
    expect(() => checkPublishable({ commit, rounds: 3 }, undefined)).toThrow('commit your changes');
  });

  it('stores each sample in one line of JSON', () => {
    const summary = run({ commits, live: [] });
    expect(JSON.parse(compactJson(summary))).toEqual(summary);
    expect(compactJson(summary).match(/^\{"order".*\}\},?$/gm)).toHaveLength(commits.length);
  });

  it('replaces single groups only with the same rounds', () => {
    const later = { commit: 'ba9876543210', rounds: 3 };
    expect(() => checkPublishable(later, run())).not.toThrow();
    expect(() => checkPublishable({ ...later, rounds: 5 }, run())).toThrow('--rounds 3');
    expect(merged(run({ commits: [], live: [] }), run({ commits })).groups).toEqual({ commits, live: [] });
  });

  it('states the origin of groups that were measured on other sources or another machine', () => {
    const later = { ...run({ commits }), commit: 'ba9876543210', versions: { node: '20.1.0', memoir: '2.0.0' } };
    const first = run({ earlier: [] });
    const summary = merged(first, later, () => false);
    expect(sectionsOf(summary)['commits']).toContain('Measured separately, on 2026-01-02, 2 × Z80');
    expect(sectionsOf(summary)['machine']).toMatch(/; memoir 2\.0\.0, [^;]* \(commits\)\.$/);
    const ofOtherGroup = merged(first, { ...later, groups: { other: [] } }, () => false);
    expect(sectionsOf(ofOtherGroup)['machine']).toBe(sectionsOf(run())['machine']);
    expect(summary.versions).toEqual(run().versions);
    expect(merged(summary, later, () => true).origins).toEqual({});
    const elsewhere = { ...later, machine: { ...later.machine, cores: 4 } };
    expect(sectionsOf(merged(first, elsewhere, () => true))['commits']).toContain('4 × Z80');
  });

  it('no longer names the first run when all of its groups are replaced', () => {
    const later = (memoir: string, made: string, groups: object) => ({
      ...run(groups),
      made,
      commit: memoir,
      versions: { node: '20.1.0', memoir },
    });
    const second = merged(run({ commits, live: [] }), later('2.0.0', '2026-02-01', { live: [] }), () => false);
    const third = merged(second, later('3.0.0', '2026-03-01', { commits }), () => false);
    expect([third.versions['memoir'], Object.keys(third.origins!)]).toEqual(['3.0.0', ['live']]);
  });
});
