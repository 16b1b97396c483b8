import type { IncomingMessage } from 'node:http';

import express from 'express';
import fastify from 'fastify';
import { inspector, type InspectorHandler } from 'memoir/inspector';
import { expect, it, onTestFinished } from 'vitest';

import { openPages } from '../../../support/network/chromium-pages.js';
import { listen } from '../../../support/network/listen.js';
import { createInspectedStore } from '../../../support/stores/inspected-store.js';

/** Each mounts the inspector at /admin/store, as the manual says, and returns the server's address. */
const HOSTS: Readonly<Record<string, (handler: InspectorHandler) => Promise<string>>> = {
  Express: (handler) => listen(express().use(express.json()).use('/admin/store', handler)),
  Fastify(handler) {
    const app = fastify({ forceCloseConnections: true });
    onTestFinished(() => app.close());
    for (const path of ['/admin/store', '/admin/store/*'])
      app.all(path, (request, reply) => {
        reply.hijack();
        handler(request.raw, reply.raw);
      });
    return app.listen({ host: '127.0.0.1', port: 0 });
  },
};

const isAdmin = ({ headers }: IncomingMessage): boolean => headers.cookie === 'user=ada';

it.for(Object.entries(HOSTS))('shows a store, follows it and undoes a batch in %s', async ([, mount]) => {
  const store = createInspectedStore();
  const url = await mount(inspector(store, { allow: isAdmin, allowUndo: true, actor: () => 'ada' }));
  const page = (await openPages('about:blank'))[0]!;
  await page.context().addCookies([{ name: 'user', value: 'ada', url }]);

  await page.goto(`${url}/admin/store#name=tasks&where=t0001`);
  await page.getByText('1 of 249 rows').waitFor();
  expect(new URL(page.url()).pathname).toBe('/admin/store/');
  expect(await page.evaluate('getComputedStyle(document.body).display')).toBe('grid');

  store.transact((tx) => tx.tasks.update('t0001', { title: 'Changed' }), { meta: { actor: 'carl' } });
  await page.getByRole('cell', { name: 'Changed' }).waitFor();
  await page.locator('.time .line', { hasText: 'carl' }).waitFor();
  await page.getByRole('button', { name: 'Open batch' }).click();
  await page.getByRole('button', { name: 'Undo' }).click();
  await page.getByRole('cell', { name: 'Task 1' }).waitFor();
  await page.getByRole('complementary').getByText('ada').waitFor();
  expect(store.head).toBe(5);
});
