// Takes the pictures in docs/operate/inspect.md. Needs Chromium, at /usr/bin/chromium or where CHROMIUM says.
import { fileURLToPath } from 'node:url';

import { chromium } from 'playwright';
import { tsImport } from 'tsx/esm/api';

await import('../build/build-page.mjs');
const path = (name) => fileURLToPath(new URL(`../../${name}`, import.meta.url));
const { openShop, showShop } = await tsImport('../../examples/inspector.ts', {
  parentURL: import.meta.url,
  tsconfig: path('tsconfig.json'),
});
const { url } = await showShop(openShop().shop);
const browser = await chromium.launch({ executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium' });

/** @param {(page: import('playwright').Page) => Promise<unknown>} act */
async function shoot(name, options, act) {
  const page = await browser.newPage({
    viewport: { width: 1080, height: 540 },
    timezoneId: 'Europe/Paris',
    ...options,
  });
  await page.goto(url);
  await page.locator('tbody tr').first().waitFor();
  await act(page);
  await page.waitForTimeout(600);
  await page.screenshot({ path: path(`docs/images/${name}.png`) });
  await page.close();
}

await shoot('inspector', {}, async (page) => {
  await page.getByLabel('Go to batch or time').fill('745');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'placed' }).click();
  await page.getByRole('button', { name: 'placed' }).click();
  await page.locator('tbody tr').nth(9).click();
  await page.waitForTimeout(600);
  // Quick steps count as one move, so that the changes of all of them are highlighted.
  for (let i = 0; i < 9; i++) await page.keyboard.press('ArrowRight');
});
await shoot('inspector-log', { colorScheme: 'dark' }, async (page) => {
  await page.getByRole('button', { name: 'Log' }).click();
  await page.locator('.batches button').nth(3).click();
});
await shoot('inspector-chart', {}, async (page) => {
  await page.getByLabel('Filter').fill('state = sent and total > 150');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Chart' }).click();
  await page.getByRole('button', { name: 'Draw again' }).waitFor();
  await page.getByLabel('Point of the chart').click({ position: { x: 520, y: 40 } });
});
await browser.close();
process.exit();
