// The scheduler's read model in SQLite, with prepared statements.

import type * as t from 'io-ts';

import { openSqlite, type Database } from '../peers/adapters/better-sqlite3.js';
import { dayOf, priceOf, SPIKE, withNode, type events } from './events.js';
import { rowTexts, toJson, type Built, type TableName } from './rows.js';

const PAGE_SIZE = 1000;

const SCHEMA = `
  create table nodes(id text primary key, dc text, free real, up int, seen int) without rowid;
  create index byFree on nodes(up, free);
  create table jobs(
    id text primary key, ns text, count int, cpu real, labels text, nodes text, modifyIndex int
  ) without rowid;
  create table evals(id integer primary key, job text, status text, jitter real);
  create table allocs(id integer primary key, job text, ns text, node text, cpu real, since int);
  create index byJob on allocs(job);
  create index byNode on allocs(node);
  create table usage(ns text primary key, cpu real) without rowid;
  create table bills(ns text, day text, eur real, primary key(ns, day)) without rowid;
  create table perNode(node text primary key, n int, cpu real) without rowid;
  create table loads(id text primary key, load real) without rowid;
  create table spikes(id text primary key, rise real) without rowid;
  create table placedOn(node text primary key, n int) without rowid;`;

type EventType = keyof typeof events;
type StoredEvent = readonly [id: number, offset: number, at: number, type: EventType, data: string];

/** The data of an event after `toJson`. */
type Parsed<Data> = { readonly [F in keyof Data]: Data[F] extends Date ? number : Data[F] };
type Folds = {
  readonly [T in EventType]: (data: Parsed<t.TypeOf<(typeof events)[T]>>, at: number, offset: number) => void;
};

interface Batch {
  readonly offset: number;
  readonly at: number;
  readonly events: readonly { readonly type: string; readonly data: unknown }[];
}

/** Stores the events of the batches, and returns their number. */
export function writeSqlite(path: string, batches: Iterable<Batch>): number {
  const database = openSqlite(path);
  database.pragma('journal_mode=WAL');
  database.exec('begin; create table events(id integer primary key, offset int, at int, type text, data text)');
  const insert = database.prepare('insert into events values(?, ?, ?, ?, ?)');
  let count = 0;
  for (const { offset, at, events: emitted } of batches)
    for (const { type, data } of emitted) insert.run(++count, offset, at, type, toJson(data));
  database.exec('commit');
  database.close();
  return count;
}

/** Builds the read model in one transaction. Like memoir, it groups only the final rows of `allocs`. */
export function buildSqlite(path: string): Built {
  const database = openSqlite(path);
  const begin = performance.now();
  database.exec(`begin; ${SCHEMA}`);
  const folds = foldsIn(database);
  const page = database.prepare(`select * from events where id > ? order by id limit ${PAGE_SIZE}`).raw();
  const after = (id: number) => page.all(id) as StoredEvent[];
  for (let stored = after(0); stored.length > 0; stored = after(stored.at(-1)![0]))
    for (const [, offset, at, type, data] of stored) folds[type](JSON.parse(data) as never, at, offset);
  database.exec('insert into perNode select node, count(*), sum(cpu) from allocs group by node; commit');
  return { ms: performance.now() - begin, rows: rowTexts((table) => rowsOf(database, table)) };
}

function foldsIn(database: Database): Folds {
  const sql = (text: string) => database.prepare(text);
  const putNode = sql('replace into nodes values(?, ?, ?, 1, ?)');
  const markDown = sql('update nodes set up = 0 where id = ?');
  const markSeen = sql('update nodes set up = 1, seen = ? where id = ?');
  const addFree = sql('update nodes set free = free + ? where id = ?');
  const putJob = sql("replace into jobs values(?, ?, ?, ?, ?, '[]', ?)");
  const nodesOfJob = sql('select nodes from jobs where id = ?').pluck();
  const setNodesOfJob = sql('update jobs set nodes = ? where id = ?');
  const insertEval = sql("insert into evals values(?, ?, 'pending', ?)");
  const blockEval = sql("update evals set status = 'blocked' where id = ?");
  const deleteEval = sql('delete from evals where id = ?');
  const insertAlloc = sql('insert into allocs values(?, ?, ?, ?, ?, ?)');
  const allocOf = sql('select node, ns, cpu from allocs where id = ?').raw();
  const deleteAlloc = sql('delete from allocs where id = ?');
  const addUsage = sql('insert into usage values(?, ?) on conflict do update set cpu = cpu + excluded.cpu');
  const addBill = sql('insert into bills values(?, ?, ?) on conflict do update set eur = eur + excluded.eur');
  const lastLoad = sql('select load from loads where id = ?').pluck();
  const putLoad = sql('insert into loads values(?, ?) on conflict do update set load = excluded.load');
  const putSpike = sql('replace into spikes values(?, ?)');
  const countPlaced = sql('insert into placedOn values(?, 1) on conflict do update set n = n + 1');
  return {
    NodeRegistered: ({ id, dc, capacity }, at) => void putNode.run(id, dc, capacity, at),
    NodeDown: ({ id }) => void markDown.run(id),
    Heartbeat({ id, load }, at) {
      markSeen.run(at, id);
      const rise = load - ((lastLoad.get(id) as number | undefined) ?? load);
      putLoad.run(id, load);
      if (rise > SPIKE) putSpike.run(id, rise);
    },
    JobSubmitted({ id, ns, count, cpu, labels }, _at, offset) {
      putJob.run(id, ns, count, cpu, JSON.stringify(labels), offset);
    },
    EvalCreated: ({ id, job }) => void insertEval.run(id, job, Math.random()),
    EvalDone: ({ id, blocked }) => void (blocked ? blockEval : deleteEval).run(id),
    Placed({ id, job, ns, node, cpu }, at) {
      insertAlloc.run(id, job, ns, node, cpu, at);
      addFree.run(-cpu, node);
      const nodes = JSON.parse(nodesOfJob.get(job) as string) as string[];
      setNodesOfJob.run(JSON.stringify(withNode(nodes, node)), job);
      addUsage.run(ns, cpu);
      countPlaced.run(node);
    },
    Stopped(data, at) {
      const [node, ns, cpu] = allocOf.get(data.id) as [string, string, number];
      deleteAlloc.run(data.id);
      addFree.run(cpu, node);
      addUsage.run(ns, -cpu);
      addBill.run(data.ns, dayOf(at), priceOf(data.cpu, at - data.since));
    },
  };
}

/** The rows of a table, with the booleans, lists and objects that memoir's rows have. */
function rowsOf(database: Database, table: TableName): readonly object[] {
  const rows = database.prepare(`select * from ${table}`).all() as Record<string, unknown>[];
  const parse = (text: unknown): unknown => JSON.parse(text as string);
  if (table === 'nodes') return rows.map((row) => ({ ...row, up: row['up'] === 1 }));
  if (table === 'jobs')
    return rows.map((row) => ({ ...row, labels: parse(row['labels']), nodes: parse(row['nodes']) }));
  return rows;
}
