import { basename, join } from 'node:path';

import type { DefaultTheme } from 'vitepress';

import { CONTENTS, contents } from './contents.js';
import { entries } from './entries.js';
import { siteLink } from './links.js';
import { filesIn, pagesFolder } from './paths.js';

/** The types whose methods a program calls most, in the order of the sidebar. */
const MAIN_TYPES = ['Store', 'DurableStore', 'SharedStore', 'Transaction', 'View', 'TableReader', 'TableWriter'];

export const topNavigation: DefaultTheme.NavItem[] = [
  { text: 'Manual', link: '/docs/', activeMatch: '^/docs/' },
  { text: 'API reference', link: '/reference/', activeMatch: '^/reference/' },
  { text: 'Changelog', link: '/CHANGELOG' },
];

export const sidebars = (): DefaultTheme.Sidebar => ({
  '/reference/': referenceSidebar(),
  '/': manualSidebar(),
});

function manualParts(): DefaultTheme.SidebarItem[] {
  return contents().map(({ title, pages }, at) => ({
    text: title,
    collapsed: at > 0,
    items: pages.map((page) => ({ text: page.title, link: siteLink(page.link, CONTENTS) })),
  }));
}

function manualSidebar(): DefaultTheme.SidebarItem[] {
  const overview = [
    { text: 'Overview', link: '/' },
    { text: 'Contents', link: '/docs/' },
  ];
  return [{ items: overview }, ...manualParts()];
}

function referenceSidebar(): DefaultTheme.SidebarItem[] {
  const pages = filesIn(join(pagesFolder, 'reference'), '.md').filter((page) => page.split('/').length === 3);
  const types = MAIN_TYPES.flatMap((name) =>
    pages.filter((page) => basename(page, '.md') === name).map((page) => ({ text: name, link: `/reference/${page}` })),
  );
  return [
    { text: 'Main types', items: types },
    {
      text: 'Entries',
      items: entries()
        .map(({ name }) => name)
        .toSorted()
        .map((name) => ({ text: name, link: `/reference/${name}/` })),
    },
  ];
}
