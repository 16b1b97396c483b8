import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { serve } from 'memoir/server';
import { nodeHandler } from 'memoir/server/node';
import { describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../support/databases/database-cluster.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { TestProcess } from '../../../support/processes/test-processes.js';
import { root } from '../../../support/repository/repository.js';
import { openPrices, type Price } from '../../../support/stores/priced-releases.js';

const page = readFileSync(join(root, 'examples/recipes/python.md'), 'utf8');
/** `-I -S` leaves only the standard library. */
const RECIPE = ['-I', '-S', '-c', /^```python\n(.*?)^```/ms.exec(page)![1]!];
const PRINT_ROWS = `import sqlite3
print(*[data for data, in sqlite3.connect("copy.db", timeout=60).execute("select data from rows")], sep=",")`;

async function listen(port: number, listener: RequestListener): Promise<() => Promise<void>> {
  const server = createServer(listener).listen(port, '127.0.0.1');
  await once(server, 'listening');
  const close = () => new Promise<void>((resolve) => server.close(() => resolve()).closeAllConnections());
  onTestFinished(close);
  return close;
}

async function deploy() {
  const cwd = testFolder();
  const port = (await freePorts(1))[0]!;
  const env = { MEMOIR_URL: `http://127.0.0.1:${port}`, AUTHORIZATION: 'Bearer etl', no_proxy: '127.0.0.1' };
  const python = (args: readonly string[], more = {}) =>
    promisify(execFile)('python3', args, { cwd, env: { ...process.env, ...env, ...more }, timeout: 120_000 });
  async function release(number: number, limits = {}) {
    const store = await openPrices(join(cwd, 'data'), number);
    onTestFinished(() => store.close());
    const handler = serve(store, {
      authenticate: ({ headers }) =>
        headers.get('authorization') === env.AUTHORIZATION ? { user: { id: 'etl' } } : undefined,
      access: { prices: { read: true } },
      secret: 'x'.repeat(32),
      limits,
    });
    const close = await listen(port, nodeHandler(handler));
    const put = (id: string, amount: number) => store.transact((tx) => tx.prices.put({ id, amount }));
    return { store, put, stop: () => close().then(() => store.close()) };
  }
  function startReader(): TestProcess {
    const reader = new TestProcess(RECIPE, env, { command: 'python3', cwd });
    onTestFinished(() => reader.kill());
    return reader;
  }
  /** The amounts in the copy, once the reader has reached an offset. */
  async function copyAt(reader: TestProcess, offset: number): Promise<Record<string, number>> {
    await reader.until(() => reader.lines.some((line) => Number(line.split(' ')[1]) >= offset));
    const rows = JSON.parse(`[${(await python(['-c', PRINT_ROWS])).stdout}]`) as Price[];
    return Object.fromEntries(rows.map(({ id, amount }) => [id, amount]));
  }
  return { port, python, release, startReader, copyAt, file: () => readFileSync(join(cwd, 'copy.db'), 'latin1') };
}

describe('the Python recipe', () => {
  it('resumes after restarts of both sides, and follows a migration from euros to cents', async () => {
    const { release, startReader, copyAt } = await deploy();
    let server = await release(1);
    for (const id of ['tea', 'café', 'milk']) await server.put(id, 5);
    let reader = startReader();
    expect(await copyAt(reader, server.store.head)).toEqual({ tea: 5, café: 5, milk: 5 });
    await server.store.transact((tx) => tx.prices.delete('café'));
    expect(await copyAt(reader, server.store.head)).toEqual({ tea: 5, milk: 5 });

    await reader.kill();
    await server.store.transact((tx) => tx.prices.delete('milk'));
    await server.stop();
    server = await release(1);
    await server.put('soup', 4);
    reader = startReader();
    expect(await copyAt(reader, server.store.head)).toEqual({ tea: 5, soup: 4 });
    expect(reader.lines[0]).toMatch(/^delta/);

    await server.stop();
    server = await release(2);
    await server.put('cake', 700);
    expect(await copyAt(reader, server.store.head)).toEqual({ tea: 500, soup: 400, cake: 700 });
  });

  it('removes erased rows from its file, whether or not it runs during the erasure', async () => {
    const { release, startReader, copyAt, file } = await deploy();
    const { store, put } = await release(1);
    for (const id of ['tea', 'Lovelace', 'Hopper']) await put(id, 5);
    const reader = startReader();
    await copyAt(reader, store.head);
    expect(file()).toContain('Lovelace');
    await store.erase({ table: 'prices', key: 'Lovelace' });
    expect(await copyAt(reader, store.head)).toEqual({ tea: 5, Hopper: 5 });
    expect(file()).not.toContain('Lovelace');

    await reader.kill();
    await store.erase({ table: 'prices', key: 'Hopper' });
    expect(await copyAt(startReader(), store.head)).toEqual({ tea: 5 });
    expect(file()).not.toContain('Hopper');
  });

  it('reconnects after an error of a proxy, an incomplete line, and an error in the stream', async () => {
    const { port, release, startReader, copyAt } = await deploy();
    const answers = [
      { status: 502, body: 'Bad Gateway' },
      { status: 200, body: '{"type":"sta' },
      { status: 200, body: '{"type":"error","problem":{"status":503}}\n' },
    ];
    const close = await listen(port, (request, response) => {
      const { status, body } = answers.shift() ?? { status: 429, body: '' };
      request.resume().on('end', () => response.writeHead(status).end(body));
    });
    const reader = startReader();
    await reader.until(() => reader.lines.some((line) => line.includes('429')));
    await close();
    const { store, put } = await release(1);
    await put('tea', 5);
    expect(await copyAt(reader, store.head)).toEqual({ tea: 5 });
  });

  it('exits with the reason if its login or its query is refused', async () => {
    const { python, release } = await deploy();
    const { put } = await release(1, { rowsPerQuery: 1 });
    for (const id of ['tea', 'milk']) await put(id, 5);
    for (const [AUTHORIZATION, reason] of [
      ['Bearer wrong', 'Unauthenticated'],
      ['Bearer etl', 'rowsPerQuery'],
    ] as const)
      await expect(python(RECIPE, { AUTHORIZATION })).rejects.toMatchObject({
        code: 1,
        stderr: expect.stringContaining(reason),
      });
  });
});
