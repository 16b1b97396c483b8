import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Figures, shownOrigin } from '../harness/figures.js';
import { ROOT, type Origin } from '../harness/launch.js';
import { GROUPS } from './groups.js';
import { headline, HEADLINE_GROUPS } from './headline.js';
import type { Summary } from './published.js';

/** The pages with generated sections. */
export const PAGES = ['README.md', 'docs/reference/performance.md'];

/** A generated section. Its name is that of a group, `headline`, `machine` or `origin`. */
export const SECTION = /<!-- (\w+):begin -->[^]*?<!-- \1:end -->/g;

const NOT_MEASURED = 'Not measured yet: `npm run bench -- --publish` writes this part.';

/** Markdown by the name of a section; undefined if it was not measured. */
type Sections = Readonly<Record<string, string | undefined>>;

export function sectionsOf(summary: Summary | undefined): Sections {
  if (summary === undefined) return { headline: headline({}) };
  const { groups, rounds } = summary;
  const medians = `Medians of ${rounds} ${rounds === 1 ? 'round' : 'rounds'}`;
  const steal = `Steal time: at most ${(100 * summary.steal).toFixed(1)} % in a group.`;
  return {
    ...Object.fromEntries(Object.keys(groups).map((name) => [name, reportOf(summary, name)])),
    headline: headline(groups),
    machine: `${medians}: ${headlineRunsOf(summary)}.`,
    origin: `${medians}, measured on ${shownOrigin(summary)}. Versions: ${versionsOf(summary)}. ${steal}`,
  };
}

function reportOf({ groups, origins }: Summary, name: string): string | undefined {
  // The run of an earlier version can have groups that no longer exist.
  const report = GROUPS[name]?.report(new Figures(groups[name]!));
  const origin = origins?.[name];
  if (report === undefined || origin === undefined) return report;
  const measured = `Measured separately, on ${shownOrigin(origin)}.`;
  return `${report}\n\n${measured} Versions: ${versionsOf(origin)}.`;
}

/** The runs that the README's figures come from. If there are several, each names its groups. */
function headlineRunsOf(summary: Summary): string {
  const runs = new Map<string, readonly string[]>();
  for (const name of HEADLINE_GROUPS) {
    const origin = summary.origins?.[name] ?? summary;
    const run = `memoir ${origin.versions['memoir']}, ${shownOrigin(origin)}`;
    runs.set(run, [...(runs.get(run) ?? []), name]);
  }
  return Array.from(runs, ([run, names]) => (runs.size === 1 ? run : `${run} (${names.join(', ')})`)).join('; ');
}

function versionsOf({ versions: { node: _node, v8: _v8, ...versions } }: Origin): string {
  return Object.entries(versions)
    .map(([name, version]) => `${name} ${version}`)
    .join(', ');
}

/** Returns a page with the given text in its generated sections. */
export function withSections(page: string, sections: Sections): string {
  return page.replaceAll(
    SECTION,
    (_, name: string) => `<!-- ${name}:begin -->\n\n${sections[name] ?? NOT_MEASURED}\n\n<!-- ${name}:end -->`,
  );
}

export function rewritePages(summary: Summary | undefined): void {
  const sections = sectionsOf(summary);
  for (const page of PAGES) {
    const path = join(ROOT, page);
    writeFileSync(path, withSections(readFileSync(path, 'utf8'), sections));
  }
  execFileSync('npx', ['oxfmt', ...PAGES], { cwd: ROOT, stdio: ['ignore', 2, 2] });
}
