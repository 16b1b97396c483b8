/** Sign-up, login and sessions, with a store in a temporary folder. See examples/recipes/login.md. */
import { createHash, randomBytes, randomUUID, scrypt, timingSafeEqual } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { connect } from 'memoir/client';
import { queryOn } from 'memoir/query';
import { serve, type RequestHead } from 'memoir/server';
import { filter, firstValueFrom } from 'rxjs';
import * as z from 'zod';

const users = table(z.object({ id: z.string(), email: z.string() }), {
  primaryKey: 'id',
  indexes: { byEmail: { on: ['email'], unique: true } },
});
const references = { user: { fields: ['user'], to: () => users, onDelete: 'cascade' } } as const;
const Password = z.object({ user: z.string(), salt: z.string(), hash: z.string() });
const Session = z.object({ digest: z.string(), user: z.string(), expires: z.number() });
const passwords = table(Password, { primaryKey: 'user', references });
const indexes = { byUser: ['user'] } as const;
const sessions = table(Session, { primaryKey: 'digest', expires: 'expires', indexes, references });
const dir = await mkdtemp(join(tmpdir(), 'login-'));
const store = await openStore({ tables: { users, passwords, sessions }, log: fileLog({ dir }) });

const SESSION_SECONDS = 14 * 24 * 3600;
const SCRYPT = { N: 2 ** 15, r: 8, p: 3, maxmem: 2 ** 26 };
const hashOf = (password: string, salt: string) =>
  new Promise<Buffer>((resolve, reject) => {
    scrypt(password.normalize('NFKC'), salt, 32, SCRYPT, (error, hash) => (error ? reject(error) : resolve(hash)));
  });
const digestOf = (token: string) => createHash('sha256').update(token).digest('hex');
const reply = (status: number) => new Response(null, { status });

async function signUp(email: string, password: string) {
  if (password.length < 15) return reply(400);
  const salt = randomBytes(16).toString('hex');
  const hash = (await hashOf(password, salt)).toString('hex');
  const user = randomUUID();
  const { result: isNew } = await store.transact((tx) => {
    if (tx.users.find('byEmail', email) !== undefined) return false;
    tx.users.insert({ id: user, email });
    tx.passwords.insert({ user, salt, hash });
    return true;
  });
  return reply(isNew ? 201 : 409);
}

async function logIn(email: string, password: string) {
  const stored = store.read((db) => db.passwords.get(db.users.find('byEmail', email)?.id ?? ''));
  const hash = await hashOf(password, stored?.salt ?? ''); // an unknown address takes just as long
  if (stored === undefined || !timingSafeEqual(hash, Buffer.from(stored.hash, 'hex'))) return reply(401);
  const token = randomBytes(32).toString('base64url');
  const { result: isValid } = await store.transact((tx) => {
    if (tx.passwords.get(stored.user)?.hash !== stored.hash) return false; // it has changed during scrypt
    tx.sessions.insert({ digest: digestOf(token), user: stored.user, expires: tx.at + SESSION_SECONDS * 1000 });
    return true;
  });
  return isValid ? setCookie(token, SESSION_SECONDS) : reply(401);
}

async function logOut(request: Request) {
  const digest = digestIn(request);
  await store.transact((tx) => tx.sessions.delete(digest));
  handler.disconnect((_user, other) => digestIn(other) === digest);
  return setCookie('', 0);
}

function setCookie(token: string, seconds: number) {
  const cookie = `__Host-session=${token}; Max-Age=${seconds}; Path=/; Secure; HttpOnly; SameSite=Lax`;
  return new Response(null, { status: 204, headers: { 'set-cookie': cookie, 'cache-control': 'no-store' } });
}

function digestIn({ headers }: RequestHead) {
  return digestOf(/(?:^|; )__Host-session=([\w-]+)/.exec(headers.get('cookie') ?? '')?.[1] ?? '');
}

const handler = serve(store, {
  prefix: '/api',
  authenticate(request: RequestHead) {
    const session = store.now().sessions.get(digestIn(request));
    return session && { user: { id: session.user }, expires: session.expires };
  },
  access: { users: { read: (user) => ({ id: user.id }) } }, // passwords and sessions have no rule: they are hidden
});

const Credentials = z.object({ email: z.email().max(254).toLowerCase(), password: z.string().max(256) });

async function app(request: Request): Promise<Response> {
  const { pathname } = new URL(request.url);
  if (pathname.startsWith('/api/')) return handler(request);
  if (request.method !== 'POST' || !['/signup', '/login', '/logout'].includes(pathname)) return reply(404);
  if (request.headers.get('content-type') !== 'application/json') return reply(415); // no form can send this type
  if (pathname === '/logout') return logOut(request);
  const { data } = Credentials.safeParse(await request.json().catch(() => undefined));
  if (data === undefined) return reply(400);
  return (pathname === '/signup' ? signUp : logIn)(data.email, data.password);
}

// Try it.
const send = (url: string, init: RequestInit) => app(new Request(`https://localhost${url}`, init));
const json = { 'content-type': 'application/json' };
const post = (url: string, body: object, headers = {}) =>
  send(url, { method: 'POST', body: JSON.stringify(body), headers: { ...json, ...headers } });
const ada = { email: 'ada@example.org', password: 'seven green engines' };
console.log((await post('/signup', ada)).status); // 201
console.log((await post('/signup', { ...ada, email: 'ADA@example.org' })).status); // 409
console.log((await post('/login', { ...ada, password: 'wrong' })).status); // 401
console.log((await post('/login', ada, { 'content-type': 'text/plain' })).status); // 415
const cookie = (await post('/login', ada)).headers.get('set-cookie')!.split(';')[0]!;

const me = queryOn({ users })('users', {});
const user = { id: store.now().users.findOrThrow('byEmail', ada.email).id };
console.log((await post('/api/query', { query: me }, { cookie, 'sec-fetch-site': 'cross-site' })).status); // 403
const client = connect({ url: '/api', tables: { users }, user, headers: { cookie }, fetch: send });
const synced = await firstValueFrom(client.live(me).pipe(filter(({ isLoading }) => !isLoading)));
console.log(synced.value[0]?.email); // ada@example.org

await post('/logout', {}, { cookie });
const { problem } = await firstValueFrom(client.statusChanges().pipe(filter(({ needs }) => needs === 'login')));
console.log(problem?.status, problem?.reason); // 401 Unauthenticated
await client.close({ forget: true });

const log = JSON.stringify(await Array.fromAsync([1, 2, 3], (offset) => store.batch(offset)));
const texts = [ada.email, ada.password, cookie.split('=')[1]!];
console.log(store.head, ...texts.map((text) => log.includes(text))); // 3 true false false
handler.close();
await store.close();
await rm(dir, { recursive: true });
