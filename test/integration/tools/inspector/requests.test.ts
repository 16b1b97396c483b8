import { execFile } from 'node:child_process';
import { Agent, createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';

import { openReplica, openStore } from 'memoir';
import { inspector, serveInspector, type InspectorHandler } from 'memoir/inspector';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { buildProgram } from '../../../support/processes/build-program.js';
import { createInspectedStore, send, serve, serveStore, tables } from '../../../support/stores/inspected-store.js';

const WRITE = { 'x-memoir-inspector': '1' };

describe('a served inspector', () => {
  it('admits requests with the token, and stores it in a same-site cookie', async () => {
    const { url, port, cookie, ask } = await serveStore();
    expect((await send(port, '/')).status).toBe(401);
    expect((await send(port, '/?token=wrong')).status).toBe(401);
    expect((await send(port, '/schema', { headers: { cookie: `${cookie}x` } })).status).toBe(401);
    const entered = await send(port, new URL(url).search.replace('?', '/?'));
    expect(entered.status).toBe(200);
    expect(entered.headers['set-cookie']).toEqual([`${cookie}; HttpOnly; SameSite=Strict; Path=/`]);
    expect((await ask('/schema')).status).toBe(200);
  });

  it('refuses domains that point to this machine', async () => {
    const { port, ask } = await serveStore();
    expect((await ask('/schema', 'GET', { host: `evil.example:${port}` })).status).toBe(421);
    expect((await ask('/schema', 'GET', { host: '127.0.0.1.evil.example' })).status).toBe(421);
    expect((await ask('/schema', 'GET', { host: 'localhost:8080' })).status).toBe(200);
  });

  it('allows no script but its own, and no other site to read', async () => {
    const { ask } = await serveStore();
    for (const path of ['/', '/inspector.js', '/schema', '/nothing']) {
      const { headers } = await ask(path);
      expect(headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self'/);
      expect(headers['content-security-policy']).not.toContain('unsafe');
      expect(headers['x-content-type-options']).toBe('nosniff');
      expect(headers['access-control-allow-origin']).toBeUndefined();
    }
    expect((await ask('/')).text).not.toMatch(/<script(?![^>]* src=)/);
  });

  it('serves its own files only', async () => {
    const { ask } = await serveStore();
    for (const path of ['/../package.json', '/..%2f..%2fpackage.json', '/%2e%2e/', '/constructor', '/__proto__', '//x'])
      expect([path, (await ask(path)).status]).toEqual([path, path === '/%2e%2e/' ? 200 : 404]);
  });

  it('refuses parameters that make no sense', async () => {
    const { ask } = await serveStore();
    const statusOf = async (path: string) => (await ask(path)).status;
    expect(await statusOf('/rows?table=tasks&limit=100000')).toBe(400);
    expect(await statusOf('/rows?table=tasks&limit=0')).toBe(400);
    expect(await statusOf('/rows?table=tasks&limit=-1')).toBe(400);
    expect(await statusOf('/rows?table=tasks&at=99')).toBe(400);
    expect(await statusOf('/rows?table=tasks&after=zz')).toBe(400);
    expect(await statusOf('/rows?table=tasks&index=none')).toBe(400);
    expect(await statusOf('/rows?table=constructor')).toBe(404);
    expect(await statusOf('/rows')).toBe(400);
    expect(await statusOf('/row?table=tasks&key=%00')).toBe(400);
    expect(await statusOf(`/rows?table=tasks&where=${'x'.repeat(13_000)}`)).toBe(400);
    expect(await statusOf('/query?name=toString')).toBe(404);
  });

  it('has a port of its own in each worker of a cluster', async () => {
    const program = await buildProgram('test/support/processes/inspector-cluster.ts');
    const { stdout } = await promisify(execFile)(process.execPath, [program]);
    expect(JSON.parse(stdout)).toEqual({ ports: 2, statuses: [200] });
  });

  it('refuses a port that cannot be one', async () => {
    const handler = inspector(createInspectedStore());
    await expect(serveInspector(handler, { port: 65_536 })).rejects.toMatchObject({ code: 'OptionInvalid' });
  });
});

describe('undo', () => {
  it('undoes a batch in the name of the user, if the program allows it', async () => {
    const { ask, store } = await serveStore({ allowUndo: true, actor: () => 'eve' });
    expect(JSON.parse((await ask('/undo?offset=3', 'POST', WRITE)).text)).toEqual({ offset: 4 });
    expect(store.now().tasks.has('t0002')).toBe(true);
    expect(store.batch(4).meta).toMatchObject({ actor: 'eve', undoes: 3 });
  });

  it('names the earlier undo of a batch, unless that has been redone', async () => {
    const { ask, store } = await serveStore({ allowUndo: true });
    const undo = async (offset: number): Promise<unknown> =>
      JSON.parse((await ask(`/undo?offset=${offset}`, 'POST', WRITE)).text);
    const edit = (title: string) => store.transact((tx) => tx.tasks.update('t0001', { title }));
    expect([await undo(2), await undo(2)]).toEqual([{ offset: 4 }, { offset: 4, isRepeated: true }]);
    expect([await undo(4), await undo(2)]).toEqual([{ offset: 5 }, { offset: 6 }]);
    edit('after the undo');
    expect(await undo(2)).toEqual({ offset: 6, isRepeated: true });
    store.undo(6, { merge: true });
    expect(await undo(2)).toEqual({ error: expect.stringContaining('rows have changed since') });
    expect((await ask('/undo?offset=1', 'POST', WRITE)).status).toBe(409);
  });

  it('undoes once for two concurrent requests on a folder, also with a compound key', async () => {
    await using store = await openStore({ tables, log: fileLog({ dir: testFolder() }) });
    await store.transact((tx) => tx.stock.insert({ shop: 'paris', part: 17, count: 2 }));
    const { ask } = await serve(inspector(store, { allowUndo: true }));
    const replies = await Promise.all([1, 2].map(() => ask('/undo?offset=1', 'POST', WRITE)));
    expect(replies.map(({ text }) => text).toSorted()).toEqual(['{"offset":2,"isRepeated":true}', '{"offset":2}']);
  });

  it('is refused otherwise, by GET, and without the header that other sites cannot send', async () => {
    const { ask } = await serveStore({ allowUndo: true });
    expect((await ask('/undo?offset=3')).status).toBe(405);
    expect((await ask('/undo?offset=3', 'POST')).status).toBe(403);
    expect((await ask('/rows?table=tasks', 'POST', WRITE)).status).toBe(405);
    const readOnly = await serveStore();
    expect((await readOnly.ask('/undo?offset=3', 'POST', WRITE)).status).toBe(403);
    expect(readOnly.store.head).toBe(3);
  });

  it('needs a store that can be written', () => {
    const replica = openReplica({ tables });
    expect(() => inspector(replica.store, { allowUndo: true })).toThrow('read-only');
    expect(() => inspector(replica.store, { allowundo: true } as object)).toThrow('no option allowundo');
  });
});

describe('a mounted inspector', () => {
  async function listen(handler: InspectorHandler): Promise<string> {
    const server = createServer(handler);
    onTestFinished(() => void server.close());
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return String((server.address() as AddressInfo).port);
  }

  const statusesAt = (port: string, headers = {}) =>
    Promise.all(
      ['/', '/schema', '/rows?table=tasks'].map(async (path) => (await send(port, path, { headers })).status),
    );

  it('answers no request without `allow`, even while `serveInspector` serves the same handler', async () => {
    const handler = inspector(createInspectedStore());
    const { cookie, ask } = await serve(handler);
    const port = await listen(handler);
    expect((await ask('/schema')).status).toBe(200);
    expect(await statusesAt(port, { cookie })).toEqual([403, 403, 403]);
    expect((await send(port, '/')).text).toContain('needs the option allow');
  });

  it('answers only the requests for which `allow` returns true', async () => {
    const store = createInspectedStore();
    const allow = ({ headers }: IncomingMessage) => Promise.resolve(headers['x-role'] === 'admin');
    const port = await listen(inspector(store, { allow, allowUndo: true }));
    expect(await statusesAt(port, { 'x-role': 'admin' })).toEqual([200, 200, 200]);
    expect(await statusesAt(port, { 'x-role': 'guest' })).toEqual([403, 403, 403]);
    expect([(await send(port, '/undo?offset=3', { method: 'POST', headers: WRITE })).status, store.head]).toEqual([
      403, 3,
    ]);
    const returnsObject = await listen(inspector(store, { allow: (() => ({ isAdmin: false })) as never }));
    expect(await statusesAt(returnsObject)).toEqual([403, 403, 403]);
  });

  it('prints an error of `allow`, and does not send it to the caller', async () => {
    const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => printed.mockRestore());
    const error = new Error('no such session');
    const port = await listen(inspector(createInspectedStore(), { allow: () => Promise.reject(error) }));
    const { status, text } = await send(port, '/schema');
    expect([status, text.includes(error.message), printed.mock.calls[0]?.at(-1)]).toEqual([500, false, error]);
  });

  it.each([false, 'admin', null])('refuses %j as `allow`', (allow) => {
    expect(() => inspector(createInspectedStore(), { allow } as never)).toThrow('allow must be a function or true');
  });

  it.each([
    ['in a plain server', (path: string) => ({ url: path })],
    ['in a framework that removes the path', (path: string) => ({ url: path.slice(6) || '/', originalUrl: path })],
  ])('works below any path %s', async (_, change) => {
    const handler = inspector(createInspectedStore(), { allow: true });
    const port = await listen((request, response) => handler(Object.assign(request, change(request.url!)), response));
    const html = { headers: { accept: 'text/html' } };
    expect((await send(port, '/admin', html)).headers['location']).toBe('./admin/');
    expect((await send(port, '/admin/')).text).toContain('./inspector.js');
    expect((await send(port, '/admin/inspector.js')).status).toBe(200);
    expect((await send(port, '/admin/schema')).text).toContain('"tasks"');
  });

  it.each(['activity', 'rows', 'undo'])('shows the page below a path that ends in /%s', async (name) => {
    const port = await listen(inspector(createInspectedStore(), { allow: true }));
    const html = { headers: { accept: 'text/html' } };
    expect((await send(port, `/admin/${name}?a=1`, html)).headers['location']).toBe(`./${name}/?a=1`);
    expect((await send(port, `/admin/${name}/`, html)).text).toContain('./inspector.js');
    expect((await send(port, `/admin/${name}/activity`)).headers['content-type']).toBe('application/json');
  });

  it('ignores a request that the program has already answered', async () => {
    const handler = inspector(createInspectedStore(), { allow: true });
    const port = await listen((request, response) => {
      response.writeHead(503).end('busy');
      handler(request, response);
    });
    expect(await send(port, '/schema')).toMatchObject({ status: 503, text: 'busy' });
  });

  it('ends the connection of a waiting page, so that the server can close', async () => {
    const port = await listen(inspector(createInspectedStore(), { allow: true }));
    const agent = new Agent({ keepAlive: true });
    const headers = async (path: string) => (await send(port, path, { agent })).headers;
    expect(await headers('/schema')).toMatchObject({ connection: 'keep-alive' });
    expect(await headers('/news?head=0')).toMatchObject({ connection: 'close' });
    agent.destroy();
  });
});
