/**
 * Helpdesks of two companies in a browser: `npm run example:helpdesk:web`, optionally with a data folder and `PORT`.
 *
 * Read commands.ts and companies.ts first, then this file, then page/desk.tsx.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { build } from 'esbuild';
import { serve } from 'memoir/server';
import { nodeHandler } from 'memoir/server/node';

import { commands } from './commands.ts';
import { openCompanies } from './companies.ts';
import type { SendMail } from './helpdesk.ts';
import { addSamples } from './samples.ts';

/** Serves the page and its API on the loopback interface. */
export async function startHelpdesk(dir: string, port: number, send: SendMail) {
  const files = await pageFiles();
  const companies = await openCompanies(dir, send);
  const { desks, directory } = companies;
  if (directory.now().users.size === 0) await addSamples(companies);

  const handler = serve(desks, {
    prefix: '/api',
    commands,
    // This believes every caller, so that one page can show two agents. A real server checks a session or a token.
    authenticate: ({ headers }) => {
      const user = directory.now().users.get(headers.get('x-agent') ?? '');
      return user && { user };
    },
    // A client can ask for any company, so the directory decides.
    storeOf: ({ store = '' }, user) => directory.now().memberships.get([user.id, store])?.company,
    // The page's slider shows the past of these tables. The other tables, and the events, are hidden.
    access: {
      tickets: { read: true, past: true },
      messages: { read: true, past: true },
      customers: { read: true, past: true },
    },
  });
  const api = nodeHandler(handler);
  const server = createServer((request, response) => {
    const file = files.get(request.url?.split('?')[0] ?? '');
    if (file === undefined) api(request, response);
    else response.writeHead(200, { 'content-type': `${file.type}; charset=utf-8` }).end(file.text);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');

  const stop = async (): Promise<void> => {
    handler.close();
    server.close().closeAllConnections();
    await directory.close();
    await desks.close();
  };
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, stop };
}

/** The files of the page, by path. */
async function pageFiles() {
  const pathOf = (name: string) => join(import.meta.dirname, 'page', name);
  const script = await build({ entryPoints: [pathOf('main.tsx')], bundle: true, format: 'esm', write: false });
  return new Map([
    ['/', { type: 'text/html', text: readFileSync(pathOf('index.html'), 'utf8') }],
    ['/style.css', { type: 'text/css', text: readFileSync(pathOf('style.css'), 'utf8') }],
    ['/main.js', { type: 'text/javascript', text: script.outputFiles[0]!.text }],
  ]);
}

if (process.argv[1]?.endsWith('helpdesk/server.ts') === true) {
  const dir = process.argv[2] ?? join(tmpdir(), 'memoir-helpdesk-web');
  const { url, stop } = await startHelpdesk(dir, Number(process.env['PORT'] ?? 3000), ({ to, subject }) =>
    Promise.resolve(console.log(`mail to ${to}: ${subject}`)),
  );
  console.log(`Open ${url}. The data are in ${dir}. Ctrl+C ends the server.`);
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void stop());
}
