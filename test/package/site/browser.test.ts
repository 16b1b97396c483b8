import { join } from 'node:path';

import type { Page } from 'playwright';
import { preview, type PreviewServer } from 'vite';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { openPages } from '../../support/network/chromium-pages.js';
import { root } from '../../support/repository/repository.js';

const RESULTS = `[...document.querySelectorAll('a.result')].map((link) => link.getAttribute('href'))`;
const CUT_TABLES = `[...document.querySelectorAll('table')].filter((one) => one.scrollWidth > one.clientWidth).length`;
/** The gate runs other stages beside this one. */
const WAIT_MS = 60_000;

let server: PreviewServer;
let origin: string;

beforeAll(async () => {
  server = await preview({
    configFile: false,
    appType: 'mpa',
    build: { outDir: join(root, 'site/dist/html') },
    preview: { host: '127.0.0.1', port: 0 },
  });
  origin = new URL(server.resolvedUrls!.local[0]!).origin;
});

afterAll(() => server.close());

/** Opens the home page. The test fails if a page logs an error, or asks another host for anything. */
async function open(): Promise<Page> {
  const page = (await openPages('about:blank'))[0]!;
  const outside: string[] = [];
  await page.route(
    (url) => url.origin !== origin,
    (route) => {
      outside.push(route.request().url());
      return route.abort();
    },
  );
  onTestFinished(() => expect(outside).toEqual([]));
  page.setDefaultTimeout(WAIT_MS);
  await visit(page, '');
  return page;
}

/** Waits until Vue has hydrated the page (`mount` in its apiCreateApp.ts), and the fonts have loaded. */
async function visit(page: Page, path: string): Promise<void> {
  await page.goto(`${origin}/${path}`);
  await page.waitForFunction(`document.querySelector('#app').__vue_app__ && document.fonts.status === 'loaded'`);
}

it('finds topics in the manual, and names in the reference', async () => {
  const page = await open();
  await page.getByRole('button', { name: 'Search' }).click();
  const expectFound = async (query: string, among: number, link: RegExp) => {
    await page.locator('#localsearch-input').fill(query);
    const first = async () => (await page.evaluate<string[]>(RESULTS)).slice(0, among);
    await expect.poll(first, { message: query, timeout: WAIT_MS }).toContainEqual(expect.stringMatching(link));
  };
  await expectFound('delete personal data', 3, /^\/docs\/history\/erasure\.html/);
  await expectFound('firstWhere', 3, /^\/reference\/memoir\/interfaces\/Store\.html#firstwhere$/);
  await expectFound('full text search', 1, /^\/examples\/recipes\/search\.html/);
  await expectFound('backup', 1, /^\/(docs|examples\/recipes)\//);
  await expectFound('OffsetCompacted', 1, /^\/docs\/reference\/errors\.html#row-offsetcompacted$/);
  await page.keyboard.press('Enter');
  await expect.poll(() => page.locator('#row-offsetcompacted').count(), { timeout: WAIT_MS }).toBe(1);
});

it('documents a name once, at its current home', async () => {
  const page = await open();
  const namesIn = async (entry: string) => {
    await page.goto(`${origin}/reference/${entry}/`);
    return page.locator('main td:first-child').allTextContents();
  };
  expect(await namesIn('memoir/commands')).toContain('commandOn');
  expect(await namesIn('memoir/log')).toContain('ByteLog');
  expect(await namesIn('memoir/core')).not.toContain('table');
  const main = await namesIn('memoir');
  expect(main).toContain('table');
  expect(main.filter((name) => ['ByteLog', 'Shelf', 'equalPlain'].includes(name))).toEqual([]);
});

it('fits a narrow screen, also with wide tables', async () => {
  const page = await open();
  await page.setViewportSize({ width: 375, height: 700 });
  const pages = [
    '',
    'docs/reference/errors.html',
    'docs/reference/performance.html',
    'reference/',
    'reference/memoir/interfaces/Store.html',
  ];
  for (const path of pages) {
    await visit(page, path);
    expect(await page.evaluate('document.documentElement.scrollWidth'), path).toBe(375);
    expect(await page.evaluate(CUT_TABLES), path).toBe(0);
  }
});
