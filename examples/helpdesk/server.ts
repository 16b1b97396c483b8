/**
 * The helpdesk in a browser: `npm run example:helpdesk:web`, optionally with a data folder and `PORT`.
 *
 * Read commands.ts first, then this file, then page/desk.tsx.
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

import { commands } from './commands.js';
import { answer, close, openHelpdesk, receive, type Helpdesk, type SendMail } from './helpdesk.js';

/** Serves the page and its API on the loopback interface. */
export async function startHelpdesk(dir: string, port: number, send: SendMail) {
  const files = await pageFiles();
  const desk = await openHelpdesk(dir, send);
  if (desk.now().agents.size === 0) await addSamples(desk);

  const handler = serve(desk, {
    prefix: '/api',
    commands,
    // This believes every caller, so that one page can show two agents. A real server checks a session or a token.
    authenticate: ({ headers }) => {
      const agent = desk.now().agents.get(headers.get('x-agent') ?? '');
      return agent && { user: { id: agent.id } };
    },
    // The other tables, and the events, are hidden.
    access: { tickets: { read: true }, messages: { read: true }, customers: { read: true } },
  });
  const api = nodeHandler(handler);
  const server = createServer((request, response) => {
    const file = files.get(request.url ?? '');
    if (file === undefined) api(request, response);
    else response.writeHead(200, { 'content-type': `${file.type}; charset=utf-8` }).end(file.text);
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');

  const stop = async (): Promise<void> => {
    handler.close();
    server.close().closeAllConnections();
    await desk.close();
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

async function addSamples(desk: Helpdesk): Promise<void> {
  await desk.transact((tx) => {
    tx.agents.put({ id: 'ada', topics: ['printers'] });
    tx.agents.put({ id: 'bob', topics: ['accounts'] });
  });
  const mail = async (from: string, subject: string, text: string) =>
    (await receive(desk, subject, `${from}@example.com`, subject, text))!;
  const invoice = await mail('mia', 'Invoice sent twice', 'Do I have to pay both?');
  const locked = await mail('joe', 'Locked out', 'I forgot my password.');
  await answer(desk, 'bob', invoice, 'Only one. Sorry about that!');
  const toner = await mail('kim', 'Pages are blank', 'Since this morning.');
  await close(desk, 'bob', invoice);
  await answer(desk, 'bob', locked, 'A new link is on its way.');
  await mail('eve', 'Printer on fire', 'Please hurry!');
  await answer(desk, 'ada', toner, 'Is the tape still on the toner?');
  await mail('sam', 'Export to CSV', 'Where is the button?');
  await mail('lou', 'Change of address', 'We move on Monday.');
}

if (process.argv[1]?.endsWith('helpdesk/server.ts') === true) {
  const dir = process.argv[2] ?? join(tmpdir(), 'memoir-helpdesk-web');
  const { url, stop } = await startHelpdesk(dir, Number(process.env['PORT'] ?? 3000), ({ to, subject }) =>
    Promise.resolve(console.log(`mail to ${to}: ${subject}`)),
  );
  console.log(`Open ${url}. The data are in ${dir}. Ctrl+C ends the server.`);
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void stop());
}
