import { importPeer, type Peer } from '../peer.js';
import { PROJECT, TABLES, type Pairs, type QueryName, type Workload } from '../workload.js';

interface Statement {
  run(row: object): unknown;
  all(...parameters: readonly unknown[]): unknown[];
  raw(): Statement;
  pluck(): Statement;
}

interface Database {
  exec(sql: string): unknown;
  prepare(sql: string): Statement;
}

const SCHEMA = `
  create table users(id integer primary key, name text, team text);
  create table issues(
    id integer primary key, project int, assignee int, status text, points int, modified int, title text);
  create table comments(id integer primary key, issue int, text text)`;

const INDEXES = `
  create index by_status on issues(status, modified);
  create index by_project on issues(project, modified);
  create index by_assignee on issues(assignee);
  create index by_issue on comments(issue);
  analyze`;

const JOINED = "from issues i join users u on u.id = i.assignee where status = 'open'";

const SQL: Readonly<Record<QueryName, string>> = {
  board: `select i.id, u.name ${JOINED} order by modified desc limit 50`,
  thread: `select id from issues where project = ${PROJECT} order by modified desc limit 20`,
  counts: "select project, count(*) from issues where status = 'open' group by 1 order by 1",
  teams: `select team, sum(points) ${JOINED} group by 1 order by 2 desc, 1 limit 10`,
};

/** SQLite in memory, with prepared statements that run again after each write. */
export async function sqlite(data: Workload): Promise<Peer> {
  const { default: Sqlite } = await importPeer<{ default: new (path: string) => Database }>('better-sqlite3');
  const db = new Sqlite(':memory:');
  db.exec(SCHEMA);
  const puts = new Map(TABLES.map((table) => [table, db.prepare(upsert(table, Object.keys(data[table][0]!)))]));
  db.exec('begin');
  for (const [table, put] of puts) for (const row of data[table]) put.run(row);
  db.exec(`commit; ${INDEXES}`);
  const comments = db.prepare('select id from comments where issue = ? order by id desc limit 3').pluck();
  let run: (() => Pairs) | undefined;
  let last: Pairs | undefined;
  return {
    name: 'better-sqlite3',
    runsAgain: true,
    watch(query) {
      const statement = db.prepare(SQL[query]).raw();
      const rows = () => statement.all() as Pairs;
      run = query === 'thread' ? () => rows().map(([id]) => [id, comments.all(id)]) : rows;
      last = run();
      return { read: () => last!, stop: () => (run = undefined) };
    },
    write(table, row) {
      puts.get(table)!.run(row);
      last = run?.();
    },
  };
}

function upsert(table: string, fields: readonly string[]): string {
  const changes = fields.slice(1).map((field) => `${field} = @${field}`);
  return `insert into ${table} values (@${fields.join(', @')}) on conflict do update set ${changes.join(', ')}`;
}
