/** One right, checked by access rules and by commands. See examples/recipes/login.md. */
import { createStore, table, type Transaction } from 'memoir';
import { connect } from 'memoir/client';
import { commandOn, type Rejection } from 'memoir/commands';
import { queryOn, type Where } from 'memoir/query';
import { serve, sessionTables } from 'memoir/server';
import { filter, firstValueFrom } from 'rxjs';
import * as z from 'zod';

// Shared by the server and the client.
const projects = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const references = { project: { fields: ['project'], to: () => projects } } as const;
const Member = z.object({ project: z.string(), user: z.string(), role: z.enum(['viewer', 'editor']) });
const Ticket = z.object({ id: z.int(), project: z.string(), title: z.string() });
const members = table(Member, { primaryKey: ['project', 'user'], indexes: { byUser: ['user'] }, references });
const tickets = table(Ticket, { primaryKey: 'id', references });
const tables = { projects, members, tickets };
const query = queryOn(tables);

type User = { id: string };
const ROLES = { read: ['viewer', 'editor'], edit: ['editor'] } as const;
type Right = keyof typeof ROLES;

/** The projects in which a user has a right. No other code knows how rights are granted. */
function projectsWith(right: Right, user: User): Where<typeof tables, 'projects'> {
  return { $has: { members: { user: user.id, role: { in: ROLES[right] } } } };
}

function hasRight(tx: Transaction<typeof tables>, right: Right, user: User, project: string) {
  return query('projects', { where: { $and: [{ id: project }, projectsWith(right, user)] } })(tx).length > 0;
}

const command = commandOn(tables).forUser<User>();
const commands = {
  rename: command(
    Ticket.pick({ id: true, title: true }),
    (tx, { id, title }) => void tx.tickets.update(id, { title }),
    {
      allow: (tx, user, { id }) => {
        const ticket = tx.tickets.get(id);
        return ticket !== undefined && hasRight(tx, 'edit', user, ticket.project);
      },
    },
  ),
};

// On the server.
const store = createStore({ tables: { ...tables, ...sessionTables() } });
const handler = serve(store, {
  commands,
  authenticate: () => ({ user: { id: 'ada' } }), // replace this with your login
  access: {
    projects: { read: (user) => projectsWith('read', user) },
    tickets: { read: (user) => ({ $has: { project: projectsWith('read', user) } }) },
    members: { read: (user) => ({ user: user.id }) },
  },
});

// Try it.
store.transact((tx) => {
  for (const id of ['web', 'app']) tx.projects.insert({ id });
  tx.members.insert({ project: 'web', user: 'ada', role: 'editor' });
  tx.tickets.insert({ id: 1, project: 'web', title: 'first' });
  tx.tickets.insert({ id: 2, project: 'app', title: 'secret' });
});
const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
const client = connect({ url: 'http://localhost', tables, commands, user: { id: 'ada' }, fetch });
const all = query('tickets', {});
const titles = () => client.peek(all).value.map(({ title }) => title);
const rename = (id: number, title: string) =>
  client.run('rename', { id, title }).then(
    () => 'accepted',
    (error: Rejection) => error.code,
  );

// The check reads projects and members. With both synced, the client can run it, and shows a change at once.
client.live(query('projects', {})).subscribe();
client.live(query('members', { where: { user: 'ada' } })).subscribe();
client.live(all).subscribe();
await firstValueFrom(client.live(all).pipe(filter(({ isLoading }) => !isLoading)));

const allowed = rename(1, 'second');
console.log(titles(), await allowed); // [ 'second' ] accepted
console.log(await rename(2, 'hidden'), await rename(3, 'missing')); // NotAllowed NotAllowed

// Ada becomes a viewer while she is offline. Her client shows the change, and takes it back.
client.disconnect();
store.transact((tx) => tx.members.update(['web', 'ada'], { role: 'viewer' }));
const late = rename(1, 'third');
console.log(titles()); // [ 'third' ]
client.reconnect();
console.log(await late, titles()); // NotAllowed [ 'second' ]

// She leaves the project. Its tickets leave her client.
store.transact((tx) => tx.members.delete(['web', 'ada']));
await firstValueFrom(client.live(all).pipe(filter(({ value }) => value.length === 0)));
console.log(titles(), await rename(1, 'fourth')); // [] NotAllowed
await client.close();
handler.close();
store.close();
