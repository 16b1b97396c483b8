import { statSync } from 'node:fs';
import { join, posix } from 'node:path';

import { repository } from './paths.js';

export const isExternal = (link: string): boolean => /^(?:[a-z][a-z+.-]*:|\/\/)/i.test(link);

export const isImage = (path: string): boolean => /\.(?:gif|jpe?g|png|svg|webp)$/.test(path);

export function kindOf(path: string): 'file' | 'folder' | undefined {
  const stats = path.startsWith('..') ? undefined : statSync(join(repository, path), { throwIfNoEntry: false });
  return stats && (stats.isDirectory() ? 'folder' : 'file');
}

/** The path in the repository that a link in a document leads to. As on GitHub, a folder shows its README. */
export function targetOf(link: string, document: string): string {
  const path = decodeURI(link.replace(/#.*/, ''));
  if (path === '') return document;
  const target = posix.join(path.startsWith('/') ? '.' : posix.dirname(document), path).replace(/\/$/, '');
  const readme = posix.join(target, 'README.md');
  return kindOf(target) === 'folder' && kindOf(readme) === 'file' ? readme : target;
}

/** The page that shows a file or folder of the repository. VitePress skips names that begin with a dot. */
export function pageOf(path: string): string {
  const visible = path.replaceAll(/(^|\/)\./g, '$1dot-');
  if (kindOf(path) === 'folder') return `${visible}/index.md`;
  return path.endsWith('.md') ? visible.replace(/(^|\/)README\.md$/, '$1index.md') : `${visible}.md`;
}

/** The link in the site for a link in a document. */
export function siteLink(link: string, document: string): string {
  if (isExternal(link) || link.startsWith('#')) return link;
  const target = targetOf(link, document);
  return `/${isImage(target) ? target : pageOf(target)}${/#.*/.exec(link)?.[0] ?? ''}`;
}
