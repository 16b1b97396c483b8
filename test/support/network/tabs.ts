import type { RequestListener } from 'node:http';
import { join } from 'node:path';

import { build } from 'esbuild';
import type { Browser, Page } from 'playwright';
import { onTestFinished } from 'vitest';

import { root } from '../repository/repository.js';
import type { Agent } from './board-checks.js';
import type { Call, Report } from './board-client.js';
import type { BoardWindow } from './board-page.js';

/** Returns a function that serves the page of the board, and leaves `/api` to another listener. */
export async function buildSite(): Promise<(api: RequestListener) => RequestListener> {
  const entryPoints = [join(root, 'test/support/network/board-page.ts')];
  const { outputFiles } = await build({ entryPoints, bundle: true, format: 'esm', target: 'esnext', write: false });
  return (api) => (request, response) => {
    if (request.url!.startsWith('/api/')) return api(request, response);
    const isScript = request.url === '/page.js';
    response.writeHead(200, { 'content-type': `text/${isScript ? 'javascript' : 'html'}; charset=utf-8` });
    response.end(isScript ? outputFiles[0]!.text : '<!doctype html><script type="module" src="/page.js"></script>');
  };
}

/** Logs a user in to a profile of the browser. Returns a function that opens a tab there. */
export async function logIn(browser: Browser, url: string, user: string, reports: Report[]) {
  const context = await browser.newContext();
  onTestFinished(() => context.close());
  context.setDefaultTimeout(120_000);
  await context.addCookies([{ name: 'user', value: user, url }]);
  await context.exposeFunction('report', (report: Report) => void reports.push(report));
  return async (): Promise<Tab> => {
    const page = await context.newPage();
    page.on('pageerror', (error) => reports.push({ type: 'fault', message: String(error) }));
    await page.goto(url);
    return new Tab(page, user);
  };
}

export class Tab implements Agent {
  readonly #page: Page;

  constructor(
    page: Page,
    readonly user: string,
  ) {
    this.#page = page;
  }

  run(call: Call): Promise<void> {
    return this.#page.evaluate((given) => (globalThis as unknown as BoardWindow).board.run(given), call);
  }

  look() {
    return this.#page.evaluate(() => (globalThis as unknown as BoardWindow).board.look());
  }

  /** The commands in the storage of its user, as JSON. */
  stored(): Promise<string> {
    return this.#page.evaluate(() => (globalThis as unknown as BoardWindow).stored());
  }

  /** Ends the process of the tab, so that none of its code runs any more. */
  async kill(): Promise<void> {
    // This is one of Chromium's URLs for debugging. The navigation itself fails.
    await Promise.all([this.#page.waitForEvent('crash'), this.#page.goto('chrome://kill').catch(() => undefined)]);
    await this.#page.close();
  }
}
