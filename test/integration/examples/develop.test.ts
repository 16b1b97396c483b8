// Runs the recipes of docs/data/develop.md on the files of the web tutorial.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

import { buildSync } from 'esbuild';
import { chromium } from 'playwright';
import { expect, it, onTestFinished } from 'vitest';
import { createViteServer } from 'vitest/node';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { installSources } from '../../support/repository/install-sources.js';
import { root } from '../../support/repository/repository.js';

const { compilerOptions } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')) as {
  readonly compilerOptions: { readonly paths: Readonly<Record<string, readonly [string]>> };
};

/** Returns the name and the bundle of each entry, for Vite. Loading the sources one by one takes much longer. */
function bundleEntries(outdir: string): readonly (readonly [string, string])[] {
  const entryPoints = Object.entries(compilerOptions.paths).map(([out, [path]]) => ({ in: join(root, path), out }));
  buildSync({
    entryPoints,
    outdir,
    bundle: true,
    splitting: true,
    packages: 'external',
    format: 'esm',
    target: 'node26',
  });
  return entryPoints.map(({ out }) => [out, join(outdir, `${out}.js`)]);
}

/** Creates a project from the blocks that start with a file name. */
function createProject(): string {
  const dir = realpathSync(testFolder());
  const write = (name: string, text: string): void => writeFileSync(join(dir, name), text);
  for (const page of ['web/web-application', 'data/develop']) {
    const text = readFileSync(join(root, `docs/${page}.md`), 'utf8');
    for (const [, name, code] of text.matchAll(/^```.+\n\/\/ (\S+)\n([^]*?)^```/gm)) write(name!, code!);
  }
  const entries = bundleEntries(join(dir, 'bundles'));
  // Vite takes the first alias that is a prefix of the import.
  const alias = Object.fromEntries(entries.toSorted(([a], [b]) => b.length - a.length));
  installSources(dir);
  write('package.json', '{"type":"module"}');
  write(
    'vite.config.js',
    `export default ${JSON.stringify({ resolve: { alias }, cacheDir: '.vite', oxc: { target: 'esnext' } })};`,
  );
  return dir;
}

/** Starts `node --watch`. Returns a function that resolves with the origin of the next server that it starts. */
function watchServer(cwd: string): () => Promise<string> {
  const child = spawn(process.execPath, ['--watch', 'server.ts'], {
    cwd,
    env: { ...process.env, PORT: '0' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await exited;
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async () => {
    for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
      const origin = /http:\/\/[\d.:]+/.exec(line.value);
      if (origin !== null) return origin[0];
    }
    throw new Error('the watcher has exited');
  };
}

const COMPONENT = `
import { desk } from './client.js';
import { newest } from './shared.ts';
Object.assign(window, { desk, newest });
(window.clients ??= []).push(desk);
import.meta.hot.accept();
`;

// The page says that RxJS's `TestScheduler` can drive a store of `createStore`.
const MARBLE_TEST = `
import { createStore, table } from 'memoir';
import { debounceTime } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect, test } from 'vitest';
import * as z from 'zod';

const store = createStore({
  tables: { notes: table(z.object({ id: z.string() }), { primaryKey: 'id' }) },
});
const count = store.live((db) => String(db.notes.size));

test('the count follows the writes', () => {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
  scheduler.run(({ cold, expectObservable }) => {
    cold('---ab---c').subscribe((id) => store.transact((tx) => tx.notes.insert({ id })));
    expectObservable(count).toBe('0--12---3');
    expectObservable(count.pipe(debounceTime(2))).toBe('--0---2---3');
  });
});
`;

it('passes the tests with fake timers and marbles', async () => {
  const args = [
    join(root, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--reporter=json',
    '--outputFile=report.json',
    '--configLoader=native',
    '--testTimeout=0',
  ];
  const cwd = createProject();
  writeFileSync(join(cwd, 'notes.test.js'), MARBLE_TEST);
  await promisify(execFile)(process.execPath, args, { cwd });
  const report: unknown = JSON.parse(readFileSync(join(cwd, 'report.json'), 'utf8'));
  expect(report).toMatchObject({ numPassedTests: 2, success: true });
});

it('keeps the client and the data while files are edited', async () => {
  const dir = createProject();
  writeFileSync(join(dir, 'component.js'), COMPONENT);
  writeFileSync(join(dir, 'index.html'), '<script type="module" src="/component.js"></script>');
  const nextOrigin = watchServer(dir);
  let proxied: { target?: unknown } = {};
  const vite = await createViteServer({
    root: dir,
    configLoader: 'native',
    logLevel: 'silent',
    server: {
      host: '127.0.0.1',
      port: 0,
      proxy: { '/api': { target: await nextOrigin(), configure: (_, options) => void (proxied = options) } },
    },
  });
  onTestFinished(() => vite.close());
  await vite.listen();
  const browser = await chromium.launch({
    executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'],
  });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(0);
  await page.goto(vite.resolvedUrls!.local[0]!);
  await page.waitForFunction('window.desk');
  await page.evaluate("desk.run('open', { title: 'first' })");

  appendFileSync(join(dir, 'component.js'), 'window.isEdited = true;');
  await page.waitForFunction('window.isEdited');
  expect(await page.evaluate('clients.length > 1 && new Set(clients).size')).toBe(1);

  appendFileSync(join(dir, 'server.ts'), '// edited');
  proxied.target = await nextOrigin();
  await page.evaluate("desk.run('open', { title: 'second' })");
  expect(await page.evaluate('desk.query(newest)')).toMatchObject([{ title: 'second' }, { title: 'first' }]);

  appendFileSync(join(dir, 'shared.ts'), 'globalThis.hasNewDefinitions = true;');
  await page.waitForFunction('window.hasNewDefinitions && window.clients?.length === 1');
});
