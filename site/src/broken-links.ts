import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { isExternal } from './links.js';
import { filesIn, read } from './paths.js';

/** Checks each link of a built site, with its anchor. VitePress does not check anchors, nor the navigation. */
export function brokenLinks(folder: string): string[] {
  const pages = new Map(filesIn(folder, '.html').map((page) => [page, read(folder, page)]));

  const isBroken = (link: string, page: string): boolean => {
    const { pathname, hash } = new URL(link, `file:///${page}`);
    const target = decodeURI(pathname).replace(/\/$/, '/index.html').slice(1);
    if (hash === '') return !existsSync(join(folder, target));
    return pages.get(target)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) !== true;
  };

  return [...pages].flatMap(([page, html]) => {
    const links = new Set([...html.matchAll(/<(?:a|img)\b[^>]* (?:href|src)="([^"]*)"/g)].map(([, link]) => link!));
    return [...links]
      .filter((link) => !isExternal(link) && isBroken(link, page))
      .map((link) => `${page} links to ${link}, which does not exist`);
  });
}
