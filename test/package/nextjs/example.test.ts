import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

import type { Page } from 'playwright';
import { expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { openPages } from '../../support/network/chromium-pages.js';
import { root } from '../../support/repository/repository.js';

/** Runs `next start` or `next dev` on an empty data folder until the end of the test. */
async function startNext(command: 'start' | 'dev') {
  const dir = testFolder();
  const NODE_ENV = command === 'dev' ? 'development' : 'production';
  const server = spawn(process.execPath, ['node_modules/next/dist/bin/next', command, '-H', '127.0.0.1', '-p', '0'], {
    cwd: join(root, 'examples/nextjs'),
    env: { ...process.env, NODE_ENV, NEXT_TELEMETRY_DISABLED: '1', DATA_DIR: dir },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(server, 'exit');
  const stop = () => (server.kill(), exited);
  onTestFinished(async () => {
    await stop();
  });
  let output = '';
  server.stdout.on('data', (chunk: Buffer) => (output += String(chunk)));
  await expect.poll(() => output, { timeout: 60_000 }).toContain('Ready');
  return { url: /http:\/\/127\.0\.0\.1:\d+/.exec(output)![0], stop };
}

async function post(url: string, title: unknown): Promise<unknown> {
  const body = JSON.stringify({ id: crypto.randomUUID(), name: 'add', input: title });
  const headers = { 'content-type': 'application/json' };
  return (await fetch(`${url}/api/commands`, { method: 'POST', headers, body })).json();
}

const htmlOf = async (url: string) => (await fetch(url)).text();
const titlesOn = (page: Page) => expect.poll(async () => (await page.locator('li span').allTextContents()).join(''));

async function add(page: Page, title: string): Promise<void> {
  await page.getByLabel('Title').fill(title);
  await page.getByRole('button', { name: 'Add' }).click();
}

it('renders on the server, syncs two pages, loads more rows and suspends in the browser', async () => {
  const { url } = await startNext('start');
  // The page opens the store, so the route handler serves a store of another bundle.
  expect(await htmlOf(url)).toContain('<ul></ul>');
  for (const title of 'abcdef') await post(url, title);
  expect(await htmlOf(url)).toContain('<span>f</span>');
  expect(await htmlOf(`${url}/count`)).toContain('Counting…');

  const [first, second] = (await openPages(url, url)) as [Page, Page];
  await first.getByText('online, 0 waiting').waitFor();
  await add(first, 'g');
  await titlesOn(second).toBe('gfedc');
  await second.getByRole('button', { name: 'Load more' }).click();
  await titlesOn(second).toBe('gfedcba');
  await second.getByRole('button', { name: 'Remove' }).first().click();
  await titlesOn(first).toBe('fedcb');

  await add(first, 'a');
  await first.getByText('The task was not added: TitleTaken').waitFor();
  await first.getByRole('link', { name: 'Count them' }).click();
  await first.getByText('6 tasks').waitFor();
  await second.goto(`${url}/count`);
  await second.getByText('6 tasks').waitFor();
});

it('ends at SIGTERM although a stream is open', async () => {
  const { url, stop } = await startNext('start');
  const headers = { 'content-type': 'application/json', connection: 'close' };
  const stream = await fetch(`${url}/api/sync`, { method: 'POST', headers, body: '{"subscriptions":[]}' });
  const [text] = await Promise.all([stream.text(), stop()]);
  expect(text).toContain('StoreClosed');
});

it('shares one store between pages and route handlers in development', async () => {
  const { url } = await startNext('dev');
  expect(await htmlOf(url)).toContain('<ul></ul>');
  await post(url, 'a');
  expect(await post(url, 'a')).toMatchObject({ code: 'TitleTaken' });
  expect(await htmlOf(url)).toContain('<span>a</span>');
});
