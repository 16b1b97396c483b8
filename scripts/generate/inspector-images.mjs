// Takes the pictures of the inspector in the manual: all, or those that the arguments name, such as `inspector-log`.
// Needs Chromium, at /usr/bin/chromium or where CHROMIUM says.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import { chromium } from 'playwright';
import { tsImport } from 'tsx/esm/api';

await import('../build/build-page.mjs');
const path = (name) => fileURLToPath(new URL(`../../${name}`, import.meta.url));
const { openShop, showShop } = await tsImport('../../examples/inspector.ts', {
  parentURL: import.meta.url,
  tsconfig: path('tsconfig.json'),
});
const { url: shopUrl } = await showShop(openShop().shop);
const browser = await chromium.launch({ executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium' });

const names = process.argv.slice(2);
const isWanted = (name) => names.length === 0 || names.includes(name);

/** @param {(page: import('playwright').Page) => Promise<unknown>} act */
async function shoot(name, { url = shopUrl, ...options }, act) {
  if (!isWanted(name)) return;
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

/** Runs the tutorial's program in a temporary folder, and `memoir studio` on its log while `use` runs. */
async function withWalletStudio(use) {
  const cwd = mkdtempSync(join(tmpdir(), 'wallet-'));
  const tsx = path('node_modules/tsx/dist/cli.mjs');
  execFileSync(process.execPath, [tsx, '--tsconfig', path('tsconfig.json'), path('examples/wallet.ts')], { cwd });
  const studio = spawn(process.execPath, [path('cli/memoir.mjs'), 'studio', 'wallet-demo'], {
    cwd,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(studio, 'exit');
  try {
    const { value: url } = await createInterface(studio.stdout)[Symbol.asyncIterator]().next();
    if (url === undefined) throw new Error('memoir studio has exited without an address');
    await use(url);
  } finally {
    studio.kill();
    await exited;
    rmSync(cwd, { recursive: true });
  }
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
if (isWanted('tutorial-inspector')) {
  await withWalletStudio((url) =>
    // The clicks of the tutorial's step 6.
    shoot('tutorial-inspector', { url, viewport: { width: 1080, height: 440 } }, async (page) => {
      await page.getByRole('button', { name: 'shops' }).click();
      await page.getByRole('cell', { name: 'cinema' }).click();
      await page.waitForTimeout(600);
      await page.keyboard.press('ArrowLeft');
      await page.getByRole('cell', { name: '300' }).first().waitFor();
    }),
  );
}
await browser.close();
process.exit();
