import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, extname, join } from 'node:path';

import { documents } from './contents.js';
import { isExternal, isImage, kindOf, pageOf, targetOf } from './links.js';
import { linksIn, parse } from './markdown.js';
import { pagesFolder, read, repository } from './paths.js';

/**
 * Writes a page for each document, and for each file or folder that a page links to.
 *
 * @returns a message for each link to something that does not exist
 */
export function writePages(): string[] {
  const problems: string[] = [];
  // The loop also visits the paths that it adds.
  const paths = new Set(['README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', ...documents()]);
  for (const path of paths) {
    if (isImage(path)) {
      cpSync(join(repository, path), join(pagesFolder, 'public', path));
      continue;
    }
    const markdown = markdownOf(path);
    const file = join(pagesFolder, pageOf(path));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `---\ndocument: ${JSON.stringify(path)}\n---\n\n${markdown}`);
    for (const link of linksIn(parse(markdown)).filter((one) => !isExternal(one))) {
      const target = targetOf(link, path);
      if (kindOf(target) === undefined) problems.push(`${path} links to ${link}, which does not exist`);
      else paths.add(target);
    }
  }
  return problems;
}

function markdownOf(path: string): string {
  if (kindOf(path) === 'folder') return `# \`${path}\`\n\n${listing(path)}\n`;
  const text = read(repository, path);
  if (path.endsWith('.md')) return text;
  const fence = '`'.repeat(8); // longer than those in the file's comments
  return `# \`${path}\`\n\n${fence}${extname(path).slice(1) || 'text'}\n${text.trimEnd()}\n${fence}\n`;
}

/** Subfolders get no link, or one link to `src` would add every file in it to the site. */
function listing(folder: string): string {
  return readdirSync(join(repository, folder), { withFileTypes: true })
    .map((entry) => (entry.isFile() ? `- [\`${entry.name}\`](/${folder}/${entry.name})` : `- \`${entry.name}/\``))
    .join('\n');
}
