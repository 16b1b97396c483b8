import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Figures, shownOrigin } from '../harness/figures.js';
import { ROOT } from '../harness/launch.js';
import { chart } from './chart.js';
import { GROUPS } from './groups.js';
import { clusterHeadline, headline, sizing } from './headline.js';
import type { Summary } from './published.js';

/** The pages with generated sections. */
export const PAGES = [
  'README.md',
  'docs/reference/performance.md',
  'bench/RESULTS.md',
  'bench/history/RESULTS.md',
  'bench/raft/RESULTS.md',
  'bench/s3/RESULTS.md',
];

export const CHART = 'docs/images/peers.svg';

/** A generated section. Its name is that of a group, `headline`, `clusterHeadline`, `sizing`, `machine` or `origin`. */
export const SECTION = /<!-- (\w+):begin -->[^]*?<!-- \1:end -->/g;

const NOT_MEASURED = 'Not measured yet: `npm run bench -- --publish` writes this part.';

/** Markdown by the name of a section; undefined if it was not measured. */
type Sections = Readonly<Record<string, string | undefined>>;

export function sectionsOf(summary: Summary): Sections {
  const figures = Object.fromEntries(Object.entries(summary.groups).map(([name, own]) => [name, new Figures(own)]));
  return {
    // The run of an earlier version can have groups that no longer exist.
    ...Object.fromEntries(Object.entries(figures).map(([name, own]) => [name, GROUPS[name]?.report(own)])),
    headline: headline(figures),
    clusterHeadline: clusterHeadline(figures),
    sizing: sizing(figures),
    machine: `Measured on ${shownOrigin(summary)}.`,
    origin: originOf(summary),
  };
}

/** The SVG of the chart; undefined if the run lacks its figures. */
export function chartOf({ groups: { others } }: Summary): string | undefined {
  return others && chart(new Figures(others));
}

function originOf(summary: Summary): string {
  const { node: _node, v8: _v8, memoir: _memoir, go, ...stores } = summary.versions;
  const versions = Object.entries(stores).map(([name, version]) => `${name} ${version}`);
  if (go !== undefined) versions.unshift(`Go ${/\d[\d.]+/.exec(go)?.[0] ?? go}`);
  const steal = `Steal time: ${(100 * summary.steal).toFixed(1)} %.`;
  return `Measured on ${[shownOrigin(summary), ...versions].join(', ')}. ${steal}`;
}

/** Returns a page with the given text in its generated sections. */
export function withSections(page: string, sections: Sections): string {
  return page.replaceAll(
    SECTION,
    (_, name: string) => `<!-- ${name}:begin -->\n\n${sections[name] ?? NOT_MEASURED}\n\n<!-- ${name}:end -->`,
  );
}

export function rewritePages(summary: Summary | undefined): void {
  const sections = summary === undefined ? {} : sectionsOf(summary);
  for (const page of PAGES) {
    const path = join(ROOT, page);
    writeFileSync(path, withSections(readFileSync(path, 'utf8'), sections));
  }
  const svg = summary && chartOf(summary);
  if (svg !== undefined) writeFileSync(join(ROOT, CHART), svg);
  execFileSync('npx', ['oxfmt', ...PAGES], { cwd: ROOT, stdio: ['ignore', 2, 2] });
}
