// The lease of this process, on which all its claims depend.
//
// Invariants:
// - A lease ends when its row is deleted, which frees its stores. Its id is never used again.
// - Others delete it only after it has expired by the server's clock. This process counts from before it sent the last
//   renewal, so it doubts its claims before that.
// - It also ends with a restart of the server, which may have been a failover that lost claims.

import type { PostgresCall, PostgresClient, Query, Row } from '../../storage/postgres/postgres-client.js';
import { SYNC_COMMIT } from '../../log/stored/sync-commit.js';
import { platform } from '../../platform/platform.js';
import type { CatalogTables } from './catalog-tables.js';

export interface LeaseParts {
  readonly client: PostgresClient;
  readonly tables: CatalogTables;
  readonly fleet: string;
  readonly address: string | undefined;
  readonly takeoverMs: number;
}

/** The `with` clause that renews the lease. Its parameters are $1 to $4. */
function renewal({ processes }: CatalogTables): string {
  return `with renewed as (
    update ${processes} set expires = clock_timestamp() + $2 * interval '1 ms', address = $3, has_room = $4
    where ${SYNC_COMMIT} and id = $1 and server_start = pg_postmaster_start_time() returning 1)`;
}

export class ProcessLease {
  /** What other processes learn with the next renewal. */
  address: string | undefined;
  hasRoom = false;
  readonly #parts: LeaseParts;
  #id = '';
  #isAbandoned = true;
  /** The interval in which the lease has been continuously valid, by `platform.elapsed`. */
  #validFrom = -Infinity;
  #validUntil = -Infinity;
  #restoring: Promise<void> | undefined;

  constructor(parts: LeaseParts) {
    this.#parts = parts;
    this.address = parts.address;
  }

  isValid(id = this.#id): boolean {
    return id === this.#id && !this.#isAbandoned && platform.elapsed() < this.#validUntil;
  }

  /** The id of the lease, after renewing or replacing it if that is needed. */
  async current(): Promise<string> {
    if (!this.isValid()) await (this.#restoring ??= this.#restore().finally(() => (this.#restoring = undefined)));
    return this.#id;
  }

  /** Renews the lease, and reads further columns in the same statement. Their values are $5 and on. */
  async renew(columns = 'null', values: readonly unknown[] = []): Promise<Row> {
    const { client, tables, takeoverMs } = this.#parts;
    const id = this.#id;
    return client.run(async (query) => {
      const sentAt = platform.elapsed();
      const text = `${renewal(tables)} select exists (select from renewed), ${columns}`;
      const [row] = await query(text, [id, takeoverMs, this.address, this.hasRoom, ...values]);
      if (row![0] !== 't') this.abandon(id);
      else if (id === this.#id) this.#extend(sentAt);
      return row!.slice(1);
    });
  }

  /** Runs a statement that changes a claim. Abandons the lease if the outcome is unknown: it could still commit. */
  async write(id: string, text: string, values: readonly unknown[]): Promise<readonly Row[]> {
    const call: PostgresCall = {};
    const commit = (query: Query): Promise<readonly Row[]> => {
      call.isCommitting = true;
      return query(text, values);
    };
    try {
      return await this.#parts.client.run(commit, call);
    } finally {
      if (call.isUncertain === true) this.abandon(id);
    }
  }

  abandon(id: string): void {
    if (id === this.#id) this.#isAbandoned = true;
  }

  /** Ends the expired leases of others. After an outage, they first get time to renew them. */
  async endExpired(): Promise<void> {
    const { client, tables, fleet, takeoverMs } = this.#parts;
    if (platform.elapsed() - this.#validFrom < takeoverMs) return;
    const text = `delete from ${tables.processes}
      where ${SYNC_COMMIT} and fleet = $1 and id <> $2 and expires < clock_timestamp()`;
    await client.query(text, [fleet, this.#id]);
  }

  async end(): Promise<void> {
    const { client, tables } = this.#parts;
    this.#isAbandoned = true;
    if (this.#id !== '')
      await client.query(`delete from ${tables.processes} where ${SYNC_COMMIT} and id = $1`, [this.#id]);
  }

  async #restore(): Promise<void> {
    const { client, tables, fleet, takeoverMs } = this.#parts;
    if (!this.#isAbandoned) await this.renew();
    if (!this.#isAbandoned) return;
    await this.end();
    const id = platform.lineage();
    const sentAt = platform.elapsed();
    await client.query(
      `insert into ${tables.processes} (id, fleet, address, has_room, expires, server_start)
      select $1, $2, $3, $4, clock_timestamp() + $5 * interval '1 ms', pg_postmaster_start_time()
      where ${SYNC_COMMIT} on conflict do nothing`,
      [id, fleet, this.address, this.hasRoom, takeoverMs],
    );
    this.#extend(sentAt);
    this.#id = id;
    this.#isAbandoned = false;
  }

  #extend(sentAt: number): void {
    const now = platform.elapsed();
    if (this.#id !== '' && now > this.#validUntil) this.#validFrom = now;
    this.#validUntil = Math.max(this.#validUntil, sentAt + this.#parts.takeoverMs);
  }
}
