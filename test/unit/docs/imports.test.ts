import { expect, it } from 'vitest';

import { blocksIn } from '../../support/repository/doc-blocks.js';
import { filesIn, isUserPage } from '../../support/repository/repository.js';

const pages = filesIn('.', isUserPage);
const readme = pages.find(({ path }) => path === 'README.md')!;
const installed = ['memoir', .../^npm install \S+\.tgz (.+?) +#/m.exec(readme.text)![1]!.split(' ')];

/** The names of the packages that a program imports, without Node's modules and the program's own files. */
const packagesIn = (code: string) =>
  Array.from(code.matchAll(/\bfrom '(?!node:|\.)((?:@[\w-]+\/)?[\w.-]+)/g), ([, name]) => name!);

it.each(pages)("$path begins by naming the packages that the README's command does not install", (page) => {
  const [, firstParagraph] = page.text.split('\n\n');
  const imported = new Set(blocksIn(page).flatMap(({ code }) => packagesIn(code)));
  const named = new Set([...installed, ...firstParagraph!.split(/[\s`]+/)]);
  expect([...imported.difference(named)]).toEqual([]);
});
