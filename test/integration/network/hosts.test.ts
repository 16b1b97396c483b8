import type { RequestListener } from 'node:http';

import { getRequestListener } from '@hono/node-server';
import express from 'express';
import { Hono } from 'hono';
import { mount as mountInHono } from 'hono/mount';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore } from '../../../src/entries/index.js';
import { nodeHandler } from '../../../src/entries/server-node.js';
import type { ServerHandler } from '../../../src/entries/server.js';
import { listen } from '../../support/network/listen.js';
import { converged, nodeAgent, note, PATIENCE, runDirectly, setUp } from '../../support/network/board-checks.js';
import type { Report } from '../../support/network/board-client.js';
import { startNginx } from '../../support/network/nginx.js';
import { serveBoard, serverTables } from '../../support/network/serve-board.js';

vi.setConfig({ testTimeout: 240_000 });

/** Starts a listener, and returns the URL of its handler. */
type Start = (listener: RequestListener) => Promise<string>;
const underApi: Start = async (listener) => `${await listen(listener)}/api`;

const hosts: Record<string, { mount: (handler: ServerHandler) => RequestListener; start: Start }> = {
  'behind nginx': { mount: nodeHandler, start: async (listener) => startNginx(await listen(listener)) },
  'in Express': { mount: (handler) => express().use('/api', nodeHandler(handler)), start: underApi },
  'in Express, after its body parser': {
    mount: (handler) => express().use(express.json()).use('/api', nodeHandler(handler)),
    start: underApi,
  },
  'in Hono': {
    mount: (handler) => getRequestListener(new Hono().all('/api/*', mountInHono(handler)).fetch),
    start: underApi,
  },
};

describe.each(Object.entries(hosts))('a server %s', (_, { mount, start }) => {
  async function served(options = {}) {
    const store = createStore({ tables: serverTables });
    const handler = serveBoard(store, options);
    onTestFinished(() => handler.close());
    const listener = mount(handler);
    const paths: string[] = [];
    const url = await start((request, response) => {
      paths.push(request.url!);
      listener(request, response);
    });
    await setUp(url);
    const streams = () => paths.filter((path) => path.endsWith('/sync')).length;
    return { store, handler, url, streams, reports: [] as Report[] };
  }

  it('delivers each update, small or large, on one stream and without waiting for the next', async () => {
    const { store, url, streams, reports } = await served();
    const ada = nodeAgent(url, 'ada', reports);
    for (const label of ['a', 'b', 'c']) {
      await runDirectly(url, 'ada', note(label));
      await expect.poll(() => ada.look().journal?.at(-1), PATIENCE).toBe(label);
    }
    store.transact((tx) => {
      tx.tickets.update(1, { votes: 9 });
      for (let i = 0; i < 300; i++) tx.comments.insert({ id: `${i}`, ticketId: 1, text: 'é🔥'.repeat(500) });
    });
    ada.run(note('own'));
    ada.run({ name: 'vote', input: { label: 'late', id: 0 } });
    await converged(ada, url);
    await expect.poll(() => reports.length, PATIENCE).toBe(2);
    expect(reports).toContainEqual({ type: 'accepted', label: 'own', place: 3 });
    expect(reports).toContainEqual({ type: 'refused', label: 'late', code: 'Closed' });
    expect(streams()).toBe(1);
  });

  it('refuses a command that is too large, and runs those around it', async () => {
    const { url, reports } = await served();
    const ada = nodeAgent(url, 'ada', reports);
    ada.run(note('before'));
    ada.run({ name: 'comment', input: { label: 'large', id: 1, text: 'x'.repeat(2 ** 20) } });
    ada.run(note('after'));
    await converged(ada, url);
    expect(ada.look().journal).toEqual(['before', 'after']);
    expect(reports.filter(({ type }) => type !== 'accepted')).toMatchObject([{ type: 'refused', label: 'large' }]);
  });

  it('frees the connection of a client that has gone, and ends streams when it closes', async () => {
    const { handler, url, reports } = await served({ limits: { connectionsPerUser: 1, msPerQuery: Infinity } });
    const first = nodeAgent(url, 'bob', reports);
    await expect.poll(() => first.look().connection, PATIENCE).toBe('online');
    await first.close();
    const second = nodeAgent(url, 'bob', reports);
    await expect.poll(() => second.look().connection, PATIENCE).toBe('online');
    handler.close();
    await expect.poll(() => second.look().connection, PATIENCE).toBe('offline');
  });
});
