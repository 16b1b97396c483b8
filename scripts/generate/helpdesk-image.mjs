// Takes the picture of the helpdesk for the tutorial: `npm run images`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { chromium } from 'playwright';

import { startHelpdesk } from '../../examples/helpdesk/server.js';

const dir = mkdtempSync(join(tmpdir(), 'helpdesk-'));
const { url, stop } = await startHelpdesk(dir, 0, () => Promise.resolve());
const browser = await chromium.launch({
  executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
  args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
});
try {
  const page = await browser.newPage({ viewport: { width: 1360, height: 600 }, deviceScaleFactor: 1.5 });
  await page.goto(url);
  const [ada, bob] = ['Ada', 'Bob'].map((name) => page.getByRole('region', { name }));
  const click = (desk, subject, name) => desk.getByLabel(subject).getByRole('button', { name }).click();
  await click(ada, 'Printer on fire', 'Take');
  await bob.getByLabel('Printer on fire').getByTitle('Ada').waitFor();
  await bob.getByRole('button', { name: 'Go offline' }).click();
  await click(bob, 'Locked out', 'Close');
  await click(bob, 'Export to CSV', 'Take');
  await page.mouse.move(0, 0);
  await page.screenshot({ path: join(import.meta.dirname, '../../docs/images/helpdesk.png'), fullPage: true });
} finally {
  await browser.close();
  await stop();
  rmSync(dir, { recursive: true });
}
