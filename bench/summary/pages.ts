import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Figures, shownOrigin } from '../harness/figures.js';
import { ROOT } from '../harness/launch.js';
import { GROUPS } from './groups.js';
import { headline } from './headline.js';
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
  const measured = `Medians of ${rounds} ${rounds === 1 ? 'round' : 'rounds'}, measured on ${shownOrigin(summary)}.`;
  const steal = `Steal time: at most ${(100 * summary.steal).toFixed(1)} % in a group.`;
  return {
    // The run of an earlier version can have groups that no longer exist.
    ...Object.fromEntries(Object.entries(groups).map(([name, own]) => [name, GROUPS[name]?.report(new Figures(own))])),
    headline: headline(groups),
    machine: measured,
    origin: `${measured} Versions: ${versionsOf(summary)}. ${steal}`,
  };
}

function versionsOf({ versions: { node: _node, v8: _v8, ...versions } }: Summary): string {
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
