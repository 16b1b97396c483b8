export interface User {
  readonly id: number;
  readonly name: string;
  readonly team: string;
}

export interface Issue {
  readonly id: number;
  readonly project: number;
  readonly assignee: number;
  readonly status: string;
  readonly points: number;
  readonly modified: number;
  readonly title: string;
}

export interface Comment {
  readonly id: number;
  readonly issue: number;
  readonly text: string;
}

export const TABLES = ['users', 'issues', 'comments'] as const;
export type TableName = (typeof TABLES)[number];
export type Row = User | Issue | Comment;

/** The queries, and the tables that they read. */
export const QUERIES = {
  board: { title: 'newest 50, with a join', tables: ['issues', 'users'] },
  thread: { title: 'newest 20, each with its newest 3', tables: ['issues', 'comments'] },
  counts: { title: 'count per group', tables: ['issues'] },
  teams: { title: 'sum per group of a join, top 10', tables: ['issues', 'users'] },
} as const;
export type QueryName = keyof typeof QUERIES;
export const QUERY_NAMES = Object.keys(QUERIES) as readonly QueryName[];

/** The form in which the results of all stores are compared. */
export type Pairs = readonly (readonly [unknown, unknown])[];

/** The project of `thread`. */
export const PROJECT = 7;

const USERS = 1000;
const TEAMS = 40;

export function addTo<K>(totals: Map<K, number>, key: K, value: number): void {
  totals.set(key, (totals.get(key) ?? 0) + value);
}

export function byProject(counts: Iterable<readonly [number, number]>): Pairs {
  return [...counts].sort((a, b) => a[0] - b[0]);
}

export function topTeams(sums: Iterable<readonly [string, number]>): Pairs {
  return [...sums].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1)).slice(0, 10);
}

/** An issue tracker in plain arrays, which draws changes and computes the results that every store must have. */
export class Workload {
  readonly users: User[];
  readonly issues: Issue[];
  readonly comments: Comment[];
  #seed = 1;
  #clock: number;
  #newest = 0;

  constructor(size: number) {
    this.#clock = size;
    this.users = Array.from({ length: USERS }, (_, id) => ({ id, name: `user ${id}`, team: `team ${id % TEAMS}` }));
    this.issues = Array.from({ length: size }, (_, id) => ({
      id,
      project: this.#below(50),
      assignee: this.#below(USERS),
      status: this.#below(3) > 0 ? 'open' : 'closed',
      points: 1 + this.#below(8),
      modified: id,
      title: `issue ${id}`,
    }));
    this.comments = Array.from({ length: size * 2 }, (_, id) => ({
      id,
      issue: this.#below(size),
      text: `comment ${id}`,
    }));
  }

  /** Changes a row, and returns it. The store must get every such row. */
  change(table: TableName): Row {
    if (table === 'issues') return this.#changeIssue();
    const id = table === 'users' ? this.#below(USERS) : this.comments.length;
    if (table === 'comments') return (this.comments[id] = { id, issue: this.#newest, text: `comment ${id}` });
    return (this.users[id] = { id, name: `user ${this.#clock++}`, team: `team ${this.#below(TEAMS)}` });
  }

  expected(query: QueryName): Pairs {
    const issues = this.issues.filter((one) => (query === 'thread' ? one.project === PROJECT : one.status === 'open'));
    const newest = (limit: number) => issues.sort((a, b) => b.modified - a.modified).slice(0, limit);
    if (query === 'board') return newest(50).map(({ id, assignee }) => [id, this.users[assignee]!.name]);
    if (query === 'thread') {
      const threads = new Map(newest(20).map(({ id }): [number, number[]] => [id, []]));
      for (const { id, issue } of this.comments) threads.get(issue)?.push(id);
      return Array.from(threads, ([id, comments]) => [id, comments.slice(-3).reverse()]);
    }
    const [counts, sums] = [new Map<number, number>(), new Map<string, number>()];
    for (const { project, assignee, points } of issues) {
      addTo(counts, project, 1);
      addTo(sums, this.users[assignee]!.team, points);
    }
    return query === 'counts' ? byProject(counts) : topTeams(sums);
  }

  /** Makes an issue the newest one, and may close, open or reassign it, which affects all four results. */
  #changeIssue(): Issue {
    const id = (this.#newest = this.#below(this.issues.length));
    const assignee = this.#below(USERS);
    const status = this.#below(4) > 0 ? 'open' : 'closed';
    return (this.issues[id] = { ...this.issues[id]!, project: PROJECT, assignee, status, modified: this.#clock++ });
  }

  #below(end: number): number {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed % end;
  }
}
