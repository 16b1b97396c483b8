import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { AppProxy } from '../../support/browsers/app-proxy.js';
import { Browser, BROWSERS, type BrowserName } from '../../support/browsers/browser.js';
import { TutorialPage } from '../../support/browsers/tutorial-page.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { installSources } from '../../support/repository/install-sources.js';
import { root } from '../../support/repository/repository.js';

const cwd = suiteFolder();

/** Saves each block of the tutorial under the name in its first line. `memoir` stands for the sources. */
beforeAll(() => {
  const text = readFileSync(join(root, 'docs/web/web-application.md'), 'utf8');
  for (const [, code, name] of text.matchAll(/^```.+\n(\/\/ (\S+)\n[^]*?)^```$/gm))
    writeFileSync(join(cwd, name!), code!);
  writeFileSync(join(cwd, 'package.json'), '{"type":"module"}');
  installSources(cwd);
  symlinkSync(join(root, 'src'), join(cwd, 'src'));
  renameSync(join(cwd, 'tsconfig.json'), join(cwd, 'tutorial.json'));
  const { paths } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')).compilerOptions;
  // The sources of memoir are compiled too, and have syntax that Node cannot strip. The server's start checks the rest.
  const compilerOptions = { paths, erasableSyntaxOnly: false };
  const config = { extends: './tutorial.json', compilerOptions, include: ['*.ts', '*.tsx'] };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify(config));
});

/** Starts the server without data, and returns the address that it prints. */
async function startServer(): Promise<string> {
  rmSync(join(cwd, 'data'), { recursive: true, force: true });
  const env = { ...process.env, PORT: '0' };
  const server = spawn(process.execPath, ['server.ts'], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(server, 'exit');
  onTestFinished(async () => void (server.kill(), await exited));
  const [printed] = await Promise.race([once(server.stdout, 'data'), exited]);
  expect(String(printed)).toMatch(/^Open http:/);
  return String(printed).trim().slice('Open '.length);
}

/** Starts the application behind a proxy, and a browser. */
async function start(name: BrowserName) {
  const proxy = await AppProxy.start(new URL(await startServer()).origin);
  const browser = await Browser.start(name);
  const urlOf = (agent: string) => `${proxy.url}/?agent=${agent}`;
  const open = async (agent: string, type?: 'tab' | 'window') =>
    new TutorialPage(await browser.open(urlOf(agent), type));
  return { proxy, urlOf, open };
}

it('has no type errors in its files', () => {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const { stdout, status } = spawnSync(process.execPath, [tsc], { cwd, encoding: 'utf8' });
  expect({ stdout, status }).toEqual({ stdout: '', status: 0 });
});

describe.each(BROWSERS)('in %s', (name) => {
  it('behaves as its steps say', async () => {
    const { open } = await start(name);
    const ada = await open('ada');
    const bob = await open('bob');
    await ada.openTicket('Fire');
    await bob.lists('Fire: Take');

    await bob.click('Go offline');
    await bob.click('Take');
    await bob.openTicket('Smoke');
    await bob.lists('Smoke: Take', 'Fire: bob');
    await bob.says('bob is offline, 2 waiting');
    await ada.click('Take');
    await ada.lists('Fire: ada');
    await ada.says('ada is online, 0 waiting');

    await bob.click('Go online');
    await bob.says('Another agent was faster.');
    for (const page of [ada, bob]) await page.lists('Smoke: Take', 'Fire: ada');
    await ada.slideTo(1);
    await ada.says('History Fire: nobody');

    const second = await open('ada');
    await second.lists('Smoke: Take', 'Fire: ada');
    for (const page of [ada, second]) await page.click('Go offline');
    await ada.rename('Steam');
    await second.lists('Steam: Take', 'Fire: ada');
    await second.says('ada is offline, 1 waiting');
  });

  it('keeps offline edits across reloads, shows them in a second tab, and lets the last one win', async () => {
    const { proxy, open } = await start(name);
    const first = await open('ada');
    await first.openTicket('Draft');
    await first.hasStored(1);

    proxy.goOffline();
    await first.rename('Older');
    await first.lists('Older: Take');
    await first.tab.reload();
    await first.lists('Older: Take');
    await first.rename('Newer');
    const second = await open('ada');
    await second.lists('Newer: Take');
    await first.tab.reload();
    await first.lists('Newer: Take');
    await first.says('2 waiting');
    await first.tab.close();

    proxy.goOnline();
    await second.says('ada is online, 0 waiting');
    await second.lists('Newer: Take');
    await (await open('bob')).lists('Newer: Take');
  });

  it('has all rows after Back, and stores all of them', async () => {
    const { proxy, urlOf, open } = await start(name);
    const ada = await open('ada');
    const bob = await open('bob');
    await ada.openTicket('One');
    await ada.hasStored(1);

    await ada.tab.goTo(`${urlOf('ada')}&page=2`);
    await ada.openTicket('Two');
    await bob.lists('Two: Take', 'One: Take');
    await bob.openTicket('Three');
    await ada.hasStored(3);
    await ada.tab.back();
    await ada.lists('Three: Take', 'Two: Take', 'One: Take');
    await ada.openTicket('Four');
    await ada.hasStored(4);

    proxy.goOffline();
    await ada.tab.reload();
    await ada.lists('Four: Take', 'Three: Take', 'Two: Take', 'One: Take');
  });
});

// A browser opens at most six connections to a host over HTTP/1.1.
it.each(BROWSERS.map((name) => [name === 'Chromium' ? 'tab' : 'window', name] as const))(
  'loads, updates and runs commands in seven %ss of %s',
  async (type, name) => {
    const { proxy, open } = await start(name);
    // On a busy machine, the synced writes of seven pages do take that long. The last line checks that they end.
    proxy.tolerated = /IndexedDB has not answered for two seconds/;
    const pages: TutorialPage[] = [];
    while (pages.length < 7) pages.push(await open('ada', type));
    for (const [i, page] of pages.entries()) {
      await page.openTicket(`Ticket ${i}`);
      await page.says(`Ticket ${i}`);
      await page.says('ada is online, 0 waiting');
    }
    // Only the server can tell Ada's tabs of this one.
    await (await open('bob', type)).openTicket('Last');
    const tickets = pages.map((_, i) => `Ticket ${i}: Take`).reverse();
    for (const page of pages) await page.lists('Last: Take', ...tickets);
    await pages.at(-1)!.hasStored(8);
  },
  240_000,
);
