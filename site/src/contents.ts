import { join } from 'node:path';

import { targetOf } from './links.js';
import { linksIn, parse, textOf } from './markdown.js';
import { filesIn, read, repository } from './paths.js';

export const CONTENTS = 'docs/README.md';

export interface Part {
  readonly title: string;
  readonly pages: { readonly title: string; readonly path: string; readonly link: string; readonly summary: string }[];
}

/** The parts of the contents: each `##` heading, with the table rows below it that begin with a link. */
export function contents(): Part[] {
  const parts: Part[] = [];
  const tokens = parse(read(repository, CONTENTS));
  for (const [at, { type, tag }] of tokens.entries()) {
    if (type === 'heading_open' && tag === 'h2') parts.push({ title: textOf(tokens[at + 1]!), pages: [] });
    if (type !== 'tr_open') continue;
    const cell = tokens[at + 2]!;
    const [link] = linksIn([cell]);
    if (link === undefined) continue;
    const summary = textOf(tokens[at + 5] ?? cell);
    parts.at(-1)?.pages.push({ title: textOf(cell), path: targetOf(link, CONTENTS), link, summary });
  }
  return parts.filter(({ pages }) => pages.length > 0);
}

export const documents = (): string[] => filesIn(join(repository, 'docs'), '.md').map((path) => `docs/${path}`);

export function unlistedPages(): string[] {
  const listed = new Set([CONTENTS, ...contents().flatMap(({ pages }) => pages.map(({ path }) => path))]);
  return documents()
    .filter((path) => !listed.has(path))
    .map((path) => `${path} has no row in ${CONTENTS}`);
}
