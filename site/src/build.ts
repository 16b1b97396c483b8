import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { build } from 'vitepress';

import { brokenLinks } from './broken-links.js';
import { unlistedPages } from './contents.js';
import { writePages } from './pages.js';
import { htmlFolder, site } from './paths.js';
import { writeReference } from './reference.js';

function failOn(problems: readonly string[]): void {
  if (problems.length === 0) return;
  console.error(problems.join('\n'));
  process.exit(1);
}

rmSync(join(site, 'dist'), { recursive: true, force: true });
failOn([...unlistedPages(), ...writePages()]);
failOn(await writeReference());
await build(site);
failOn(brokenLinks(htmlFolder));
console.log('The site is in site/dist/html. To see it: npm run docs:serve');
