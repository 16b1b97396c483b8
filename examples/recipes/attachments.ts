/**
 * Uploads and downloads, with the store and the files in a temporary folder. See examples/recipes/attachments.md.
 *
 * Run it with `APP_ENV=development node examples/recipes/attachments.ts`.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { effects, event, openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { commandOn, Rejection, type InputOf } from 'memoir/commands';
import { queryOn } from 'memoir/query';
import { serve, sessionTables, type RequestHead } from 'memoir/server';
import * as z from 'zod';

const BYTES_MAX = 10 * 2 ** 20;
const SAFE_TYPES = ['image/png', 'image/jpeg', 'application/pdf'];
const home = await mkdtemp(join(tmpdir(), 'attachments-'));
const dir = join(home, 'files'); // nothing else may be in this folder
await mkdir(dir);

const Upload = z.object({ id: z.string(), user: z.string(), size: z.int(), expires: z.number() });
const Description = z.object({ id: z.string(), name: z.string().min(1).max(200), type: z.string().max(100) });
const tables = {
  uploads: table(Upload, { primaryKey: 'id', expires: 'expires' }),
  attachments: table(Description.extend({ team: z.string(), size: z.int() }), { primaryKey: 'id' }),
};
const events = { Detached: event(z.object({ id: z.string() }), { personal: [] }) };
const command = commandOn(tables, events).forUser<{ id: string; team: string }>();
// Every user may call these. Their handlers check whose file it is.
const commands = {
  attach: command(
    Description,
    (tx, { id, name, type }, { user }) => {
      const file = tx.uploads.get(id);
      if (file?.user !== user.id) throw new Rejection('NoSuchUpload', 'upload the file first');
      tx.uploads.delete(id);
      tx.attachments.insert({ id, name, type, team: user.team, size: file.size });
    },
    { allow: true },
  ),
  detach: command(
    z.string(),
    (tx, id, { user }) => {
      if (tx.attachments.get(id)?.team !== user.team) throw new Rejection('NoSuchAttachment', 'not of this team');
      tx.attachments.delete(id);
      tx.emit('Detached', { id });
    },
    { allow: true },
  ),
};

const remove = (id: string) => rm(join(dir, id), { force: true }); // harmless if it is repeated
const cleanUp = effects({ name: 'cleanUp', events, on: { Detached: ({ data }) => remove(data.id) } });
const environment = process.env['APP_ENV'];
if (!environment) throw new Error('set APP_ENV, such as development or production');
const log = fileLog({ dir: join(home, 'data') });
const store = await openStore({
  environment,
  tables: { ...tables, ...sessionTables() },
  events,
  effects: [cleanUp],
  log,
});
await writeFile(`${dir}.owner`, store.lineage); // only when you set up the folder, never at each start

// Replace this with your login.
const logins = new Map([
  ['ada', { user: { id: 'ada', team: 'web' } }],
  ['bob', { user: { id: 'bob', team: 'app' } }],
]);
const authenticate = ({ headers }: RequestHead) => logins.get(headers.get('authorization') ?? '');
const handler = serve(store, { commands, authenticate, access: { attachments: { read: ({ team }) => ({ team }) } } });
const reply = (status: number) => new Response(null, { status });

/** POST /files */
async function upload(request: Request) {
  const login = authenticate(request);
  if (login === undefined) return reply(401);
  if (request.headers.get('content-type') !== 'application/octet-stream') return reply(415); // no form can send this
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of request.body?.values({ preventCancel: true }) ?? []) {
    size += chunk.length; // Content-Length can be absent
    if (size > BYTES_MAX) return reply(413);
    chunks.push(chunk);
  }
  const id = randomUUID();
  // The row comes before the file, so that `sweep` never removes an upload that is under way.
  await store.transact((tx) => tx.uploads.insert({ id, user: login.user.id, size, expires: tx.at + 24 * 3600_000 }));
  await writeFile(join(dir, id), Buffer.concat(chunks), { flush: true });
  return Response.json({ id }, { status: 201 });
}

/** GET /files/:id. It reads the row as the caller, so the access rule decides. */
async function download(request: Request, id: string) {
  const login = authenticate(request);
  if (login === undefined) return reply(401);
  const [row] = await handler.readAs(login.user, queryOn(tables)('attachments', { where: { id } }));
  if (row === undefined) return reply(404);
  const name = encodeURIComponent(row.name.replaceAll(/[\p{C}/\\"'()*]/gu, '_'));
  return new Response(await readFile(join(dir, row.id)), {
    headers: {
      'content-type': SAFE_TYPES.includes(row.type) ? row.type : 'application/octet-stream',
      'content-disposition': `attachment; filename*=UTF-8''${name}`,
      'x-content-type-options': 'nosniff',
      'content-security-policy': "default-src 'none'; sandbox",
      'cache-control': 'no-store',
    },
  });
}

/** Removes the files that have no row. Run it every hour, and after an erasure. */
async function sweep() {
  // An empty or restored store has another lineage, and does not know all files.
  if ((await readFile(`${dir}.owner`, 'utf8')) !== store.lineage) throw new Error(`${dir} belongs to another store`);
  for (const id of await readdir(dir)) {
    if (!store.read((db) => db.uploads.has(id) || db.attachments.has(id))) await remove(id);
  }
}

// Try it.
const get = (user: string) => new Request('http://localhost/files', { headers: { authorization: user } });
const headers = { authorization: 'ada', 'content-type': 'application/octet-stream' };
const send = (body: string) => upload(new Request('http://localhost/files', { method: 'POST', headers, body }));
const run = <N extends keyof typeof commands>(user: string, name: N, input: InputOf<(typeof commands)[N]>) =>
  handler.run(name, input, logins.get(user)!).then(
    () => 'accepted',
    ({ code }: Rejection) => code,
  );
const idOf = async (response: Response) => ((await response.json()) as { id: string }).id;

console.log((await send('x'.repeat(BYTES_MAX + 1))).status); // 413
const id = await idOf(await send('<h1>Hello</h1>'));
const page = { id, name: '../café\r\n.html', type: 'text/html' };
console.log(await run('bob', 'attach', page), await run('ada', 'attach', page)); // NoSuchUpload accepted

console.log((await download(get('nobody'), id)).status, (await download(get('bob'), id)).status); // 401 404
const got = await download(get('ada'), id);
console.log(await got.text(), got.headers.get('content-type')); // <h1>Hello</h1> application/octet-stream
console.log(got.headers.get('content-disposition')); // attachment; filename*=UTF-8''.._caf%C3%A9__.html

console.log(await run('bob', 'detach', id), await run('ada', 'detach', id)); // NoSuchAttachment accepted
await store.effects.idle();
console.log(await readdir(dir)); // []

const [kept, erased] = [await idOf(await send('one')), await idOf(await send('two'))];
await run('ada', 'attach', { ...page, id: erased });
// The history of both tables has the id, so the first erasure leaves it to the second. The user stays in `meta`.
await store.erase({ table: 'uploads', key: erased }, { keep: ['attachments.id', 'all:meta'] });
await store.erase({ table: 'attachments', key: erased });
await sweep();
console.log((await readdir(dir)).join() === kept); // true
handler.close();
await store.close();
await rm(home, { recursive: true });
