import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { build } from 'esbuild';
import type { Page } from 'playwright';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { openPages } from '../../support/network/chromium-pages.js';
import { root } from '../../support/repository/repository.js';

let cwd: string;

/** Saves each block of the tutorial under the name in its first line. `memoir` stands for the sources. */
beforeAll(() => {
  cwd = mkdtempSync(join(tmpdir(), 'memoir-tutorial-'));
  const text = readFileSync(join(root, 'docs/tutorial.md'), 'utf8');
  for (const [, code, name] of text.matchAll(/^```.+\n(\/\/ (\S+)\n[^]*?)^```$/gm))
    writeFileSync(join(cwd, name!), code!);
  writeFileSync(join(cwd, 'package.json'), '{"type":"module"}');
  symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'));
  symlinkSync(join(root, 'src'), join(cwd, 'src'));
  renameSync(join(cwd, 'tsconfig.json'), join(cwd, 'tutorial.json'));
  const { paths } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')).compilerOptions;
  const config = { extends: './tutorial.json', compilerOptions: { paths }, include: ['*.ts', '*.tsx'] };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify(config));
});

afterAll(() => rmSync(cwd, { recursive: true, force: true }));

/** Starts the server, and returns the address that it prints. */
async function startServer(): Promise<string> {
  await build({
    absWorkingDir: cwd,
    entryPoints: ['server.ts'],
    outfile: 'server.mjs',
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'esm',
    external: ['esbuild', 'avsc'],
  });
  const env = { ...process.env, PORT: '0' };
  const server = spawn(process.execPath, ['server.mjs'], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(server, 'exit');
  onTestFinished(async () => void (server.kill(), await exited));
  const [printed] = await Promise.race([once(server.stdout, 'data'), exited]);
  expect(String(printed)).toMatch(/^Open http:/);
  return String(printed).trim().slice('Open '.length);
}

async function openTicket(page: Page, title: string): Promise<void> {
  await page.getByPlaceholder('New ticket').fill(title);
  await page.getByPlaceholder('New ticket').press('Enter');
}
const click = (page: Page, name: string) => page.getByRole('button', { name }).click();
const lists = (page: Page, ...items: string[]) =>
  expect.poll(() => page.locator('li').allTextContents()).toEqual(items);

it('has no type errors in its files', () => {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const { stdout, status } = spawnSync(process.execPath, [tsc], { cwd, encoding: 'utf8' });
  expect({ stdout, status }).toEqual({ stdout: '', status: 0 });
}, 120_000);

it('behaves as its steps say', async () => {
  const url = await startServer();
  const [ada, bob] = (await openPages(url, url.replace('=ada', '=bob'))) as [Page, Page];
  await openTicket(ada, 'Fire');
  await bob.getByText('Fire').waitFor();

  await click(bob, 'Go offline');
  await click(bob, 'Take');
  await openTicket(bob, 'Smoke');
  await lists(bob, 'Smoke: Take', 'Fire: bob');
  await bob.getByText('bob is offline, 2 waiting').waitFor();
  await click(ada, 'Take');
  await lists(ada, 'Fire: ada');
  await ada.getByText('ada is online, 0 waiting').waitFor();

  await click(bob, 'Go online');
  await bob.getByText('Another agent was faster.').waitFor();
  for (const page of [ada, bob]) await lists(page, 'Smoke: Take', 'Fire: ada');
  await ada.getByRole('slider').fill('1');
  await expect.poll(() => ada.locator('output').textContent()).toBe('Fire: nobody');
}, 120_000);
