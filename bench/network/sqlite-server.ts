import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';

import { importPeer } from '../queries/peer.js';
import { loginsOf, OPENING_BALANCE, type NetworkOrder, type Transfer } from './workload.js';

interface Statement {
  run(...values: readonly unknown[]): { readonly changes: number };
  get(key: number): number;
  all(): readonly number[];
  pluck(): Statement;
}

interface Database {
  exec(sql: string): void;
  prepare(sql: string): Statement;
  transaction<F>(body: F): F;
}

interface Command {
  readonly id?: string;
  readonly sequence?: number;
  readonly input: Transfer;
}

const SCHEMA = `
  pragma journal_mode = wal;
  pragma synchronous = full;
  create table accounts(id integer primary key, balance integer not null) strict;
  create table ids(user integer, id text, primary key (user, id)) strict, without rowid;
  create table queues(user integer, client text, sequence integer, primary key (user, client)) strict, without rowid;`;

const ADVANCE = `insert into queues values (?, ?, ?)
  on conflict do update set sequence = excluded.sequence where sequence = excluded.sequence - 1`;

/** Takes the same requests as memoir. Each transfer is a commit; at `/together`, each request is. */
export async function sqliteServer(order: NetworkOrder, dir: string) {
  const { default: Sqlite } = await importPeer<{ default: new (file: string) => Database }>('better-sqlite3');
  const database = new Sqlite(join(dir, 'accounts.db'));
  database.exec(SCHEMA);
  const insert = database.prepare('insert into accounts values (?, ?)');
  database.transaction(() => {
    for (let id = 0; id < order.rows; id++) insert.run(id, OPENING_BALANCE);
  })();
  const get = database.prepare('select balance from accounts where id = ?').pluck();
  const set = database.prepare('update accounts set balance = ? where id = ?');
  const remember = database.prepare('insert into ids values (?, ?) on conflict do nothing');
  const advance = database.prepare(ADVANCE);

  const transfer = database.transaction((user: number, client: string | undefined, command: Command) => {
    const { changes } =
      client === undefined ? remember.run(user, command.id) : advance.run(user, client, command.sequence);
    const { from, to, amount } = command.input;
    const [payer, payee] = [get.get(from), get.get(to)];
    if (changes === 1 && from !== to && payer >= amount) {
      set.run(payer - amount, from);
      set.run(payee + amount, to);
    }
    return { status: 'accepted' };
  });
  const transferEach = (user: number, { client, commands }: { client?: string; commands: readonly Command[] }) =>
    commands.map((command) => transfer(user, client, command));
  const transferTogether = database.transaction(transferEach);

  const logins = loginsOf(order);
  function listener(request: IncomingMessage, response: ServerResponse): void {
    const login = logins.get(request.headers.authorization);
    if (login === undefined) return void response.writeHead(401).end();
    let text = '';
    request.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    request.on('end', () => {
      const run = request.url === '/together' ? transferTogether : transferEach;
      const outcomes = run(login.user.id, JSON.parse(text) as never);
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ outcomes }));
    });
  }
  return { listener, balances: () => database.prepare('select balance from accounts order by id').pluck().all() };
}
