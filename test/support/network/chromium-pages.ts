import { chromium, type Page } from 'playwright';
import { expect, onTestFinished } from 'vitest';

/** Opens pages in one Chromium until the end of the test, which fails if a page throws or logs an error. */
export async function openPages(...urls: readonly string[]): Promise<Page[]> {
  const browser = await chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
  });
  const problems: string[] = [];
  onTestFinished(async () => {
    await browser.close();
    expect(problems).toEqual([]);
  }, 60_000);
  return Promise.all(
    urls.map(async (url) => {
      const page = await browser.newPage();
      page.on('pageerror', (error) => problems.push(String(error)));
      page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
      await page.goto(url);
      return page;
    }),
  );
}
