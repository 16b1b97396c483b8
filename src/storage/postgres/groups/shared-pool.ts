import type pg from 'pg';

import { detached } from '../../../platform/async/async-context.js';
import type { LogCaps } from '../../../log/byte-log.js';
import { AppendListener } from '../append-listener.js';
import { PostgresClient } from '../postgres-client.js';
import { openTables, readDurability, type LogTables } from '../postgres-tables.js';
import { checkTimeline } from '../postgres-timeline.js';
import { CallQueue } from './call-queue.js';
import { groupReads, type ReadAnswer, type ReadRequest } from './group-reads.js';
import { groupAppends, groupPuts, type AppendAnswer, type AppendRequest, type PutRequest } from './group-writes.js';
import { Ticker } from './ticker.js';

/** The state shared by those logs of a pool that have the same PostgreSQL schema and time limit. */
export interface SharedTables {
  readonly tables: LogTables;
  readonly durability: LogCaps['durability'];
  readonly appends: CallQueue<AppendRequest, AppendAnswer>;
  readonly puts: CallQueue<PutRequest, true>;
  readonly reads: CallQueue<ReadRequest, ReadAnswer>;
}

interface LogGroup {
  readonly key: string;
  readonly client: PostgresClient;
  opening: Promise<SharedTables> | undefined;
  logs: number;
}

const pools = new WeakMap<pg.Pool, SharedPool>();

/** The resources shared by the open logs of a pool. They are released when the last log closes. */
export class SharedPool {
  readonly listener: AppendListener;
  readonly ticker = new Ticker();
  readonly #groups = new Map<string, LogGroup>();
  /** By the client of each log. */
  readonly #members = new Map<PostgresClient, LogGroup>();

  private constructor(pool: pg.Pool) {
    this.listener = new AppendListener(pool);
    pools.set(pool, this);
  }

  /** Returns the `SharedPool` for a pool, and creates it if needed. Call `join` on it immediately. */
  static of(pool: pg.Pool): SharedPool {
    return pools.get(pool) ?? new SharedPool(pool);
  }

  /** The number of open logs. */
  get size(): number {
    return this.#members.size;
  }

  /** Checks the server and the tables, unless another log has. Call `leave` later, also if this fails. */
  join(member: PostgresClient, schema: string | undefined): Promise<SharedTables> {
    const { pool, timeoutMs } = member;
    const key = `${timeoutMs} ${schema ?? ''}`;
    const group = this.#groups.get(key) ?? {
      key,
      client: new PostgresClient({ pool, timeoutMs }),
      opening: undefined,
      logs: 0,
    };
    group.logs++;
    this.#groups.set(key, group);
    this.#members.set(member, group);
    group.opening ??= detached(() =>
      openSharedTables(group.client, schema).catch((error: unknown) => {
        group.opening = undefined;
        throw error;
      }),
    );
    return group.opening;
  }

  leave(member: PostgresClient): void {
    const group = this.#members.get(member);
    this.#members.delete(member);
    if (group === undefined || --group.logs > 0) return;
    this.#groups.delete(group.key);
    void group.client.close();
    if (this.size > 0) return;
    this.listener.close();
    pools.delete(member.pool);
  }
}

async function openSharedTables(client: PostgresClient, schema: string | undefined): Promise<SharedTables> {
  await checkTimeline(client);
  const durability = await readDurability(client);
  const tables = await openTables(client, schema);
  return {
    tables,
    durability,
    appends: new CallQueue(client, groupAppends(tables)),
    puts: new CallQueue(client, groupPuts(tables)),
    reads: new CallQueue(client, groupReads(tables)),
  };
}
