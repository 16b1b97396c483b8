import { expect, it } from 'vitest';

import { Browser, BROWSERS, type BrowserName, type BrowserTab } from '../../support/browsers/browser.js';
import { servePage } from '../../support/browsers/page-server.js';

async function openNotes(name: BrowserName) {
  const url = await servePage('test/support/browsers/notes-page.ts');
  const browser = await Browser.start(name);
  const tab = await browser.open(url);
  await add(tab, 'a');
  return { url, browser, tab };
}

async function add(tab: BrowserTab, id: string): Promise<void> {
  expect(await tab.evaluate(`window.page.add('${id}')`)).toBe('added');
}

/** WebKit lists a database whose creation was aborted, with the version 0. */
function databasesOf(tab: BrowserTab): Promise<unknown> {
  return tab.evaluate('indexedDB.databases().then((all) => all.filter(({ version }) => version > 0))');
}

async function hasResumedWith(tab: BrowserTab, ...notes: string[]): Promise<void> {
  await expect.poll(() => tab.evaluate('window.page.look()')).toEqual({ notes, errors: [], hasResumed: true });
}

it.each(['readwrite', 'readonly'])(
  'lets other pages write while WebKit caches a page within a %s transaction, and goes on after Back',
  async (mode) => {
    const { url, tab } = await openNotes('WebKit');
    await tab.evaluate(`window.page.addSlowly('b', '${mode}')`);
    await tab.goTo(`${url}/next`);
    await add(tab, 'c');
    await tab.back();
    await hasResumedWith(tab, 'a', 'b', 'c');
    await add(tab, 'd');
  },
);

it('lets other tabs write while Chromium freezes a tab within a transaction, and goes on afterwards', async () => {
  const { url, browser, tab } = await openNotes('Chromium');
  await tab.evaluate(`window.page.addSlowly('b', 'readwrite')`);
  await tab.freeze();
  const other = await browser.open(url);
  await add(other, 'c');
  expect(await other.evaluate('window.page.look()')).toMatchObject({ notes: ['a', 'c'] });
  await tab.resume();
  await hasResumedWith(tab, 'a', 'b', 'c');
});

it.each(['Chromium', 'Firefox'] as const)('stores a blind write of a `pagehide` listener in %s', async (name) => {
  const { url, tab } = await openNotes(name);
  await tab.evaluate('window.page.signOnLeaving()');
  await tab.evaluate(`window.page.addSlowly('b', 'readwrite')`);
  await tab.goTo(`${url}/next`);
  await expect.poll(() => tab.evaluate('window.page.isSigned()')).toBe(true);
});

it('retries, after Back, a blind write that WebKit dropped, and blocks no other page meanwhile', async () => {
  const { url, tab } = await openNotes('WebKit');
  await tab.evaluate('window.page.signOnLeaving()');
  await tab.goTo(`${url}/next`);
  await add(tab, 'b');
  await tab.back();
  await expect.poll(() => tab.evaluate('window.page.isSigned()')).toBe(true);
  await hasResumedWith(tab, 'a', 'b');
});

it('does not create the database again that another page has deleted while WebKit had cached the page', async () => {
  const { url, tab } = await openNotes('WebKit');
  await tab.goTo(`${url}/next`);
  await add(tab, 'b');
  await tab.evaluate('window.page.deleteLog()');
  await tab.back();
  expect(await tab.evaluate('window.page.look()')).toMatchObject({ hasResumed: true });
  expect(await tab.evaluate(`window.page.add('c')`)).toMatch(/closed or deleted/);
  expect(await databasesOf(tab)).toEqual([]);
});

it.each(BROWSERS)('does not create the database again after %s has cleared the data of the site', async (name) => {
  const { tab } = await openNotes(name);
  await tab.evaluate(`fetch('/clear').then(({ status }) => status)`);
  await expect.poll(() => databasesOf(tab)).toEqual([]);
  expect(await tab.evaluate(`window.page.add('b')`)).toMatch(/closed or deleted/);
  expect(await databasesOf(tab)).toEqual([]);
  await tab.reload();
  await add(tab, 'a');
});
