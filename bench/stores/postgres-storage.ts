import { readFileSync } from 'node:fs';

import pg from 'pg';

import { postgresLogs } from 'memoir/stores/postgres';

import { TEMPLATE, type Storage } from './storage.js';

/** The stores of a job, on a server of this machine that has nothing else to do. */
export class PostgresStorage implements Storage {
  readonly pool: pg.Pool;
  readonly logs: Storage['logs'];
  /** For the statements of the benchmark itself. */
  readonly #observer: pg.Pool;
  #statements = 0;

  constructor(connectionString: string) {
    this.pool = new pg.Pool({ connectionString, max: 10, idleTimeoutMillis: 0 });
    this.#observer = new pg.Pool({ connectionString, max: 1, idleTimeoutMillis: 0 });
    this.pool.on('connect', (client) => client.connection.on('commandComplete', () => this.#statements++));
    this.logs = postgresLogs({ pool: this.pool });
  }

  async copyTemplate(count: number): Promise<number> {
    const rowsOf = (table: string): string => `from memoir_stores copy, ${table} original
      where copy.name <> '${TEMPLATE}' and original.log = (select log from memoir_stores where name = '${TEMPLATE}')`;
    await this.#observer.query(`
      insert into memoir_stores (fleet, name, log, wake_at)
        select fleet, 't' || i, left(fleet || '/' || md5(i::text), length(log)), wake_at
        from memoir_stores, generate_series(0, ${count - 1}) i;
      insert into memoir_blocks select copy.log, index, block ${rowsOf('memoir_blocks')};
      insert into memoir_values select copy.log, original.name, value ${rowsOf('memoir_values')}`);
    await this.#observer.query('vacuum analyze memoir_stores, memoir_blocks, memoir_values');
    const [bytes] = await this.#numbers('select sum(pg_total_relation_size(relid)) from pg_stat_user_tables');
    return bytes! / (count + 1);
  }

  async counters(): Promise<Record<string, number>> {
    const [walBytes] = await this.#numbers("select pg_current_wal_insert_lsn() - '0/0'");
    const pids = await this.#sessions();
    // The first field is the time on a processor, in ns ("Scheduler Statistics" in the documentation of Linux).
    const times = pids.map((pid) => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, 'utf8')) / 1e6);
    return { statements: this.#statements, walBytes: walBytes!, serverMs: times.reduce((sum, ms) => sum + ms, 0) };
  }

  async connectionsBesidePool(): Promise<number> {
    return (await this.#sessions()).length - this.pool.totalCount;
  }

  async remove(): Promise<void> {
    await this.#observer.query('drop schema public cascade; create schema public');
    await Promise.all([this.pool.end(), this.#observer.end()]);
  }

  #sessions(): Promise<number[]> {
    return this.#numbers(
      "select pid from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()",
    );
  }

  async #numbers(text: string): Promise<number[]> {
    return (await this.#observer.query({ text, rowMode: 'array' })).rows.map(([value]) => Number(value));
  }
}
