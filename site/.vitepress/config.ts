import { join } from 'node:path';

import { defineConfig, type MarkdownRenderer } from 'vitepress';

import { siteLink } from '../src/links.js';
import { addAnchors, addColumnLabels } from '../src/markdown.js';
import { sidebars, topNavigation } from '../src/navigation.js';
import { htmlFolder, pagesFolder, site } from '../src/paths.js';
import { searchOptions } from '../src/search.js';

/** Makes the links of a document, which lead to files in the repository, lead to their pages. */
function siteLinks(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push('site-links', ({ tokens, env }) => {
    const document = (env as { frontmatter?: { document?: string } }).frontmatter?.document;
    if (document === undefined) return;
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const name = token.type === 'image' ? 'src' : 'href';
      const link = token.attrGet(name);
      if (link !== null) token.attrSet(name, siteLink(link, document));
    }
  });
}

/** Keeps Vue from reading `{{` as the start of an expression. */
function plainBraces({ renderer: { rules } }: MarkdownRenderer): void {
  for (const name of ['text', 'code_inline']) {
    const rule = rules[name]!;
    rules[name] = (...input) => rule(...input).replaceAll('{{', '&#123;&#123;');
  }
}

export default defineConfig({
  title: 'memoir',
  description: 'An embeddable, in-memory, event-sourced store for TypeScript.',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  srcDir: pagesFolder,
  outDir: htmlFolder,
  cacheDir: join(site, 'dist/cache'),
  metaChunk: true, // or each page has a copy of the sidebars
  ignoreDeadLinks: true, // see broken-links.ts
  markdown: {
    attrs: { disable: true },
    preConfig: ({ core: { ruler } }) => {
      ruler.push('github-anchors', ({ tokens }) => addAnchors(tokens));
      ruler.push('column-labels', ({ tokens }) => addColumnLabels(tokens));
    },
    config: (markdown) => markdown.use(siteLinks).use(plainBraces),
  },
  transformPageData: ({ frontmatter }) => {
    const document = frontmatter['document'] as string | undefined;
    if (document?.endsWith('.md') === false) frontmatter['aside'] = false;
    // Only the manual is read in order.
    if (!/^(?:docs\/.*|README|CONTRIBUTING)\.md$/.test(document ?? ''))
      Object.assign(frontmatter, { prev: false, next: false });
  },
  themeConfig: {
    nav: topNavigation,
    sidebar: sidebars(),
    outline: [2, 3],
    search: { provider: 'local', options: searchOptions() },
  },
  vite: { build: { chunkSizeWarningLimit: 1500 } }, // the search index
});
