import { importPeer, type Peer } from '../peer.js';
import { byProject, PROJECT, TABLES, topTeams } from '../workload.js';
import type { Pairs, QueryName, Row, TableName, Workload } from '../workload.js';

type Fields<R> = Readonly<Record<R extends unknown ? keyof R : never, unknown>>;

/** A clause gets references to the fields of each source. */
type Clause = (sources: Readonly<Record<'i' | 'u' | 'c', Fields<Row>>>) => unknown;

interface Builder {
  from(source: object): Builder;
  leftJoin(source: object, on: Clause): Builder;
  where(condition: Clause): Builder;
  groupBy(key: Clause): Builder;
  orderBy(key: Clause, direction: 'desc'): Builder;
  limit(rows: number): Builder;
  select(fields: Clause): Builder;
}

interface Sink {
  begin(): void;
  write(change: { readonly type: string; readonly value: Row }): void;
  commit(): void;
  markReady(): void;
}

/** The fields of the results of all four queries. */
interface Result {
  readonly id: number;
  readonly name: string;
  readonly comments: readonly Result[];
  readonly project: number;
  readonly team: string;
  readonly total: number;
}

interface Collection {
  readonly toArray: readonly Result[];
  createIndex(field: (row: Fields<Row>) => unknown, options: object): unknown;
  preload(): Promise<void>;
  subscribeChanges(listener: () => void): unknown;
  cleanup(): Promise<void>;
}

type Library = Readonly<Record<'eq' | 'count' | 'sum' | 'toArray', (...operands: readonly unknown[]) => unknown>> &
  Readonly<Record<'createCollection' | 'createLiveQueryCollection', (options: object) => Collection>> & {
    readonly BTreeIndex: unknown;
  };

/** Every joined, filtered and sorted field has an index. */
const INDEXED = { users: ['id'], issues: ['status', 'modified', 'project', 'assignee'], comments: ['issue'] } as const;

const PAIRS: Readonly<Record<QueryName, (rows: readonly Result[]) => Pairs>> = {
  board: (rows) => rows.map(({ id, name }) => [id, name]),
  thread: (rows) => rows.map(({ id, comments }) => [id, comments.map((comment) => comment.id)]),
  counts: (rows) => byProject(rows.map(({ project, total }) => [project, total])),
  teams: (rows) => topTeams(rows.map(({ team, total }) => [team, total])),
};

/** TanStack DB. Writes come through the interface for synchronization, which is its fastest way in. */
export async function tanstack(data: Workload): Promise<Peer> {
  const library = await importPeer<Library>('@tanstack/db');
  const sinks = new Map<TableName, Sink>();
  const write = (table: TableName, type: string, rows: readonly Row[]): void => {
    const sink = sinks.get(table)!;
    sink.begin();
    for (const value of rows) sink.write({ type, value });
    sink.commit();
  };
  const collections = TABLES.map((table) => {
    const sync = (sink: Sink): void => {
      sinks.set(table, sink);
      write(table, 'insert', data[table]);
      sink.markReady();
    };
    const options = { id: table, getKey: ({ id }: Row) => id, startSync: true, sync: { rowUpdateMode: 'full', sync } };
    const collection = library.createCollection(options);
    for (const field of INDEXED[table]) collection.createIndex((row) => row[field], { indexType: library.BTreeIndex });
    return collection;
  });
  const queries = queriesOn(library, collections);
  return {
    name: 'TanStack DB',
    async watch(query) {
      const live = library.createLiveQueryCollection({ query: queries[query], startSync: true });
      await live.preload();
      live.subscribeChanges(() => undefined);
      return { read: () => PAIRS[query](live.toArray), stop: () => live.cleanup() };
    },
    write: (table, row) => write(table, table === 'comments' ? 'insert' : 'update', [row]),
  };
}

function queriesOn(
  { eq, count, sum, toArray }: Library,
  [users, issues, comments]: readonly Collection[],
): Readonly<Record<QueryName, (q: Builder) => Builder>> {
  const open = (q: Builder) => q.from({ i: issues }).where(({ i }) => eq(i.status, 'open'));
  const assigned = (q: Builder) => open(q).leftJoin({ u: users }, ({ i, u }) => eq(i.assignee, u.id));
  const newest = (q: Builder, limit: number) => q.orderBy(({ i }) => i.modified, 'desc').limit(limit);
  const commentsOf = (q: Builder, issue: unknown) =>
    q
      .from({ c: comments })
      .where(({ c }) => eq(c.issue, issue))
      .orderBy(({ c }) => c.id, 'desc')
      .limit(3)
      .select(({ c }) => ({ id: c.id }));
  return {
    board: (q) => newest(assigned(q), 50).select(({ i, u }) => ({ id: i.id, name: u.name })),
    thread: (q) => {
      const ofProject = q.from({ i: issues }).where(({ i }) => eq(i.project, PROJECT));
      return newest(ofProject, 20).select(({ i }) => ({ id: i.id, comments: toArray(commentsOf(q, i.id)) }));
    },
    counts: (q) =>
      open(q)
        .groupBy(({ i }) => i.project)
        .select(({ i }) => ({ project: i.project, total: count(i.id) })),
    teams: (q) =>
      assigned(q)
        .groupBy(({ u }) => u.team)
        .select(({ i, u }) => ({ team: u.team, total: sum(i.points) })),
  };
}
