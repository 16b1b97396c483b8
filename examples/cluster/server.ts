/**
 * One of several servers that share a store: `node server.ts etcd URLS PORT`. Any of them accepts requests; those that
 * write are sent on to the writer.
 *
 * - `GET /tickets`: the number of tickets, and whether this server writes
 * - `POST /tickets/ID`: opens a ticket. Repeating the request does no harm, since the transaction has the same id.
 */
import { createServer, type ServerResponse } from 'node:http';

import * as t from 'io-ts';
import { messageOf, openStore, table } from 'memoir';
import { etcdLog } from 'memoir/log/etcd';
import { jetstreamLog } from 'memoir/log/jetstream';
import { postgresLog } from 'memoir/log/postgres';
import { filter, firstValueFrom } from 'rxjs';

const [engine, urls, port] = process.argv.slice(2) as ['etcd' | 'jetstream' | 'postgres', string, string];

const Ticket = t.strict({ id: t.string, openedBy: t.string });
const tickets = table(Ticket, { primaryKey: 'id' });

const address = `http://127.0.0.1:${port}`;
const options = { name: 'tickets', address };
const log = {
  etcd: () => etcdLog({ endpoints: urls.split(','), ...options }),
  jetstream: () => jetstreamLog({ servers: urls.split(','), ...options }),
  postgres: () => postgresLog({ connectionString: urls, ...options }),
}[engine]();
const onError = (error: unknown): void => console.error(`${address}: ${messageOf(error)}`);
const store = await openStore({ tables: { tickets }, log, retain: 'all', stateHash: true, onError });

createServer((request, response) => {
  const id = request.url?.split('/')[2];
  const work = request.method === 'POST' && id !== undefined ? openTicket(id, response) : count(response);
  work.catch((error: unknown) => answer(response, 503, { error: String(error) }));
}).listen(Number(port), '127.0.0.1');

async function openTicket(id: string, response: ServerResponse): Promise<void> {
  // Between two writers there is none for a moment.
  const { role, address: writer } = await firstValueFrom(
    store.writer().pipe(filter((info) => info.role === 'writer' || info.address !== address)),
  );
  if (role === 'reader') {
    response.writeHead(307, { location: `${writer}/tickets/${id}` }).end();
    return;
  }
  const { offset } = await store.transact((tx) => tx.tickets.insert({ id, openedBy: address }), { id });
  answer(response, 201, { id, offset });
}

async function count(response: ServerResponse): Promise<void> {
  await store.sync();
  answer(response, 200, { role: store.role, tickets: store.now().tickets.size, hash: store.stateHash() });
}

function answer(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}
