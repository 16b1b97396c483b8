import { join } from 'node:path';

import { describeSchema, openStore } from 'memoir';
import { inspector } from 'memoir/inspector';
import { fileLog } from 'memoir/log/file';
import { chromium, type Browser, type Locator, type Page } from 'playwright';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { memoirIn } from '../../../../cli/test/support/memoir.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { buildProgram } from '../../../support/processes/build-program.js';
import { TestProcess } from '../../../support/processes/test-processes.js';
import { busyShop } from '../../../support/stores/busy-shop.js';
import { serve, sqlOn } from '../../../support/stores/inspected-store.js';

const SOON = { timeout: 30_000 };
const dir = join(suiteFolder(), 'data');
let browser: Browser;
let writer: TestProcess;

async function startWriter(place: string): Promise<TestProcess> {
  const started = new TestProcess([await buildProgram('test/support/processes/busy-writer.ts'), place]);
  await started.opened();
  return started;
}

beforeAll(async () => {
  writer = await startWriter(dir);
  browser = await chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
  });
}, 120_000);

afterAll(async () => {
  await writer.kill();
  await browser.close();
});

async function visit(url: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1200, height: 600 } });
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(String(error)));
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  await page.goto(url);
  await page.locator('tbody tr').first().waitFor();
  return page;
}

/** Opens a screen of the folder that the writer keeps busy. */
async function open(screen = 'orders'): Promise<Page> {
  const store = await openStore({ ...busyShop, log: fileLog({ dir }), readOnly: true });
  onTestFinished(() => store.close());
  const sql = sqlOn(describeSchema({ tables: busyShop.tables }));
  const { url } = await serve(
    inspector(store, { sql, queries: { first: (db) => [...db.orders.scan()].slice(0, 50) } }),
  );
  const page = await visit(url);
  await click(page, screen);
  return page;
}

const click = (page: Page, name: string) => page.getByRole('button', { name }).first().click();
const cell = (page: Page, text: string) => page.locator('tbody').getByText(text, { exact: true });
const line = (page: Page, offset: number) => page.locator(`.batches li[data-key="${offset}"]`);
const lineOffsets = (page: Page) =>
  page.evaluate<number[]>(`[...document.querySelectorAll('.batches li')].map((li) => Number(li.dataset.key))`);
const selection = (page: Page) => page.evaluate<string>('String(getSelection())');

/** Waits until the text of an element has changed twice. */
async function seeChange(element: Locator): Promise<void> {
  for (let i = 0; i < 2; i++) {
    const text = await element.textContent();
    await expect.poll(() => element.textContent(), SOON).not.toBe(text);
  }
}

const seeBatches = (page: Page) => seeChange(page.locator('.position'));

/** Makes each request of a kind take longer than the gap between batches. */
async function slowDown(page: Page, name: string): Promise<void> {
  await page.route(`**/${name}?*`, async (route) => {
    await seeBatches(page)
      .then(() => route.continue())
      .catch(() => undefined); // the page has closed
  });
}

/** Clicks slowly: the writer commits several batches while the button is down. */
async function clickSlowly(page: Page, target: Locator): Promise<string | null> {
  const { x, y, height } = (await target.boundingBox())!;
  const point = [x + 10, y + height / 2] as const;
  await page.mouse.move(...point);
  await page.mouse.down();
  const key = await page.evaluate<string | null>(
    `document.elementFromPoint(${point.join()}).closest('li, tr')?.dataset.key ?? null`,
  );
  await page.waitForTimeout(800);
  await page.mouse.up();
  return key;
}

describe('while another process commits ten batches a second', () => {
  it('finds the first moment in several requests', async () => {
    const page = await open();
    await page.route('**/find?*', async (route) => {
      await seeBatches(page);
      await (route.request().url().includes('from=') ? route.continue() : route.fulfill({ json: { next: 100 } }));
    });
    await page.getByLabel('Filter').fill('count = 250');
    await click(page, 'First moment');
    await page.locator('.position', { hasText: '#250 of' }).waitFor();
  });

  it('shows the number of the batch that the header describes', async () => {
    const page = await open();
    await seeBatches(page);
    // The page hears of newer batches while it waits for the description of one.
    await page.route('**/moment?*', async (route) => {
      const response = await route.fetch();
      await seeChange(page.locator('tbody td').nth(2));
      await route.fulfill({ response });
    });
    await seeBatches(page);
    const number = await page.evaluate<string>(
      `document.querySelector('.time .line button').click(), document.querySelector('.position strong').textContent`,
    );
    expect(new URLSearchParams(new URL(page.url()).hash.slice(1)).get('batch')).toBe(number.replace(/\D/g, ''));
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  it('keeps up with a table whose search is slower than the batches', async () => {
    const page = await open();
    await slowDown(page, 'rows');
    // Every search takes two requests.
    await page.route('**/rows?*', (route) => {
      const asked = new URL(route.request().url()).searchParams;
      if (asked.has('after')) return route.fallback({ url: route.request().url().replace('after=', 'ignored=') });
      return route.fulfill({ json: { rows: [], size: 300, searched: 1, next: 'rest' } });
    });
    await page.getByLabel('Filter').fill('count > 0');
    await page.keyboard.press('Enter');
    await page.getByText('1 of 300 rows', { exact: true }).waitFor();
    await seeChange(page.locator('tbody td').nth(2));
  });

  it.each(['orders', 'first', 'SQL'])('keeps selection, focus, typed text and scrolling in %s', async (screen) => {
    const page = await open(screen);
    if (screen === 'SQL') {
      await page.getByLabel('Statement').fill('select * from orders');
      await click(page, 'Run');
    }
    const changing = page.locator('tbody td').nth(2);
    await cell(page, '<img src=x> 40').waitFor();
    await page.getByLabel('Go to batch or time').fill('12');
    await seeChange(changing);
    expect(await page.locator('input:focus').inputValue()).toBe('12');
    await cell(page, '<img src=x> 40').selectText();
    const box = await cell(page, '<img src=x> 40').boundingBox();
    await seeChange(changing);
    expect([await selection(page), (await cell(page, '<img src=x> 40').boundingBox())!.y]).toEqual([
      '<img src=x> 40',
      box!.y,
    ]);
  });

  it('opens a row by a slow click, and keeps the selection and the focus in a row that changes', async () => {
    const page = await open();
    await clickSlowly(page, page.locator('tbody tr').first());
    const note = page.getByRole('definition').nth(1);
    await note.selectText();
    await seeChange(page.getByRole('definition').nth(2));
    expect(await selection(page)).toBe('<img src=x> 1');
    await page.getByRole('button', { name: 'Open batch' }).focus();
    await seeBatches(page);
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: /^Batch #/ }).waitFor();
  });

  it('keeps the selection in the activity', async () => {
    const page = await open('Activity');
    await cell(page, 'orders').selectText();
    await seeChange(page.getByText('The log has'));
    expect(await selection(page)).toBe('orders');
  });

  it('opens the batch that was under the pointer, although the log moves', async () => {
    const page = await open('Log');
    await seeChange(page.locator('.batches li').first());
    const offset = Number(await clickSlowly(page, page.locator('.grid')));
    await page.getByRole('heading', { name: `Batch #${offset.toLocaleString('en')}` }).waitFor();
  });

  it('adds older and new batches to the log without a gap, and keeps the lines in view', async () => {
    const page = await open('Log');
    await page.getByRole('button', { name: 'Older batches' }).waitFor();
    const older = (await lineOffsets(page)).at(-1)! - 50;
    await slowDown(page, 'batches');
    await click(page, 'Older batches');
    await line(page, older).scrollIntoViewIfNeeded();
    const { y } = (await line(page, older).boundingBox())!;
    await seeChange(page.locator('.batches li').first());
    expect(Math.abs((await line(page, older).boundingBox())!.y - y)).toBeLessThan(5);
    const offsets = await lineOffsets(page);
    expect(offsets).toEqual(offsets.map((_, i) => offsets[0]! - i));
  });

  it('finishes a search of the log that takes several requests', async () => {
    const page = await open('Log');
    await slowDown(page, 'batches');
    await page.route('**/batches?*', (route) =>
      /before=|after=/.test(route.request().url())
        ? route.fallback()
        : route.fulfill({ json: { batches: [], next: 200 } }),
    );
    await page.getByLabel('Actor').fill('ada');
    await page.keyboard.press('Enter');
    await expect.poll(() => lineOffsets(page), SOON).toEqual([5]);
    await seeBatches(page);
    expect(await lineOffsets(page)).toEqual([5]);
  });
});

it.each(['a folder', 'PostgreSQL'])('memoir studio shows the streams and projections of %s', async (kind) => {
  const place = kind === 'a folder' ? dir : await createDatabase();
  if (place !== dir) {
    const own = await startWriter(place);
    onTestFinished(() => own.kill());
  }
  const options = place === dir ? [] : ['--log=shop'];
  const interrupted = new AbortController();
  const url = await new Promise<string>((resolve) => {
    const ended = memoirIn({ signal: interrupted.signal, onWrite: resolve }, 'studio', place, ...options);
    onTestFinished(async () => {
      interrupted.abort();
      await ended;
    });
  });
  const page = await visit(url);
  await seeChange(page.locator('tbody td').nth(2));
  await click(page, 'totals');
  expect(await page.locator('.origin').textContent()).toBe('Derived by the projection tally from orders, Noted');

  await click(page, 'Streams');
  await click(page, 'Next');
  await page.getByText('Page 2: 100 of').waitFor();
  expect(await cell(page, 'counter').count()).toBe(0);
  await page.getByLabel('Filter').fill('count');
  await page.keyboard.press('Enter');
  await seeChange(page.locator('tbody tr:only-child'));
  await cell(page, 'counter').click();
  await seeChange(page.locator('.batches li').first());
  await page.getByLabel('Event type').fill('Noted');
  await page.keyboard.press('Enter');
  await expect.poll(() => lineOffsets(page), SOON).toEqual([5]);
  expect([await line(page, 5).textContent(), await page.locator('img').count()]).toEqual([
    expect.stringContaining('<img src=x> 5'),
    0,
  ]);
  await line(page, 5).click();
  await page.getByRole('heading', { name: 'Batch #5' }).waitFor();

  await click(page, 'Before');
  await expect.poll(() => lineOffsets(page), SOON).toEqual([]);
  await click(page, 'Streams');
  await expect
    .poll(async () => (await page.locator('tbody tr').allTextContents()).toSorted(), SOON)
    .toEqual(['counter4', 'order-11', 'order-21', 'order-31', 'order-41']);
});
