/** Who is online, from heartbeats in a second store. See examples/recipes/presence.md. */
import { createStore, table } from 'memoir';
import { connect } from 'memoir/client';
import { commandOn } from 'memoir/commands';
import { queryOn } from 'memoir/query';
import { serve, sessionTables, type RequestHead } from 'memoir/server';
import { filter, firstValueFrom } from 'rxjs';
import * as z from 'zod';

// Shared by the server and the client.
const ONLINE_MS = 90_000;
const Online = z.object({ team: z.string(), user: z.string(), until: z.number() });
const tables = { online: table(Online, { primaryKey: ['team', 'user'], expires: 'until' }) };
const command = commandOn(tables).forUser<{ id: string; team: string }>();
const commands = {
  heartbeat: command(
    z.null(),
    (tx, _, { user }) => {
      tx.online.put({ team: user.team, user: user.id, until: tx.at + ONLINE_MS });
    },
    { allow: true },
  ),
};
const whoIsOnline = queryOn(tables)('online', { select: ['user'] });

// The main store, which a real program opens from a log.
const users = table(z.object({ id: z.string(), team: z.string() }), { primaryKey: 'id' });
const main = createStore({ tables: { users } });
const authenticate = ({ headers }: RequestHead) => {
  const user = main.now().users.get(headers.get('x-demo-user') ?? ''); // replace this with your login
  return user && { user };
};
const api = serve(main, { prefix: '/api', authenticate, access: { users: { read: ({ team }) => ({ team }) } } });

// The presence store, which stays in memory.
let skippedMs = 0;
const presence = createStore({
  tables: { ...tables, ...sessionTables() },
  keep: { batches: 100 },
  clock: () => Date.now() + skippedMs, // only for the demonstration below
});
const presenceApi = serve(presence, {
  prefix: '/presence',
  authenticate,
  commands,
  access: { online: { read: ({ team }) => ({ team }), hide: ['until'] } },
  retention: { sessionMs: 600_000, idMs: 60_000 },
});

const app = (request: Request) => (new URL(request.url).pathname.startsWith('/presence/') ? presenceApi : api)(request);

// In the browser.
function join(user: { id: string; team: string }) {
  const client = connect({
    url: 'http://localhost/presence',
    tables,
    commands,
    user,
    headers: { 'x-demo-user': user.id }, // these two options are only for the demonstration
    fetch: (url, init) => app(new Request(url, init)),
  });
  const beat = async () => {
    // A client keeps its commands while it is offline: let one heartbeat wait, not hundreds.
    if (client.status.waiting.length === 0) await client.run('heartbeat', null).catch(() => undefined);
  };
  const timer = setInterval(() => void beat(), ONLINE_MS / 3);
  void beat();
  const leave = () => {
    clearInterval(timer);
    return client.close();
  };
  return { client, beat, leave };
}

// Try it.
const people = [
  { id: 'ada', team: 'web' },
  { id: 'bob', team: 'web' },
  { id: 'cy', team: 'app' },
];
main.transact((tx) => people.forEach((user) => tx.users.insert(user)));
const [ada, bob, cy] = [join(people[0]!), join(people[1]!), join(people[2]!)];
const stranger = join({ id: 'eve', team: 'web' });
await firstValueFrom(presence.live((db) => db.online.size).pipe(filter((size) => size === 3)));

const online = ada.client.live(whoIsOnline).pipe(filter(({ isLoading }) => !isLoading));
console.log((await firstValueFrom(online)).value); // [ { user: 'ada' }, { user: 'bob' } ]
const refused = await firstValueFrom(stranger.client.statusChanges().pipe(filter(({ needs }) => needs === 'login')));
console.log(refused.problem?.status); // 401

await Promise.all([bob.leave(), cy.leave(), stranger.leave()]);
skippedMs += ONLINE_MS;
await ada.beat();
console.log((await firstValueFrom(online)).value); // [ { user: 'ada' } ]
console.log(main.head, presence.head); // 1 4
await ada.leave();
for (const one of [api, presenceApi, main, presence]) one.close();
