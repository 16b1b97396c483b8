import { join } from 'node:path';

import { expect, inject, it, onTestFinished } from 'vitest';

import { until } from '../../../package/cluster/cluster.js';
import { RemoteNode, type Report } from '../../../package/cluster/remote-node.js';
import { sql } from '../../../support/databases/postgres-server.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import type { Calls, Order } from './store-program.js';

type Version = 'previous' | 'current';

const VISITS_PER_ROUND = 10;

/** A process of each version on one log, and the rows that their acknowledged writes must have led to. */
class SharedLog {
  readonly reports: Report[] = [];
  readonly #order: Omit<Order, 'id'>;
  readonly #stores = new Map<Version, RemoteNode<Calls>>();
  readonly #users = new Set(['ada', 'bob', 'cy']);
  #visitsPerUser = 0;
  #erasedVisits = 0;
  #head = 0;

  constructor(order: Omit<Order, 'id'>) {
    this.#order = order;
  }

  store(version: Version): RemoteNode<Calls> {
    return this.#stores.get(version)!;
  }

  async start(id: Version): Promise<void> {
    const program = join(inject('installed'), id === 'current' ? '.' : id, 'store-program.js');
    const store = new RemoteNode<Calls>(program, { ...this.#order, id }, (report) => this.reports.push(report));
    onTestFinished(async () => void (await store.stop('SIGKILL')));
    this.#stores.set(id, store);
    await store.opened;
  }

  /** Stops a process, and starts it again once the other one accepts writes. */
  async restart(version: Version): Promise<void> {
    expect(await this.store(version).stop('SIGTERM')).toBe(0);
    const other = this.store(version === 'current' ? 'previous' : 'current');
    await until(async () => expect(await other.call('role')).toBe('writer'));
    await this.start(version);
    await this.#checkRows();
  }

  /** The versions change the same rows at the same time. */
  async write(versions: readonly Version[]): Promise<void> {
    for (let i = 0; i < VISITS_PER_ROUND; i++) {
      const visits = versions.flatMap((one) => [...this.#users].map((user) => this.store(one).call('visit', user)));
      this.#head = Math.max(...(await Promise.all(visits)));
      this.#visitsPerUser += versions.length;
    }
    await this.#checkRows();
  }

  async erase(version: Version, user: string): Promise<void> {
    const [email, before] = [`${user}@example.org`, this.#head];
    expect(await this.#recordsWith(email)).not.toEqual([]);
    const { isFound, offset } = await this.store(version).call('erase', user);
    expect(isFound).toBe(true);
    this.#head = offset;
    this.#users.delete(user);
    this.#erasedVisits += this.#visitsPerUser;
    await this.#checkRows();
    for (const store of this.#stores.values()) {
      const past = await store.call('usersAt', before);
      expect(past.map(({ id }) => id)).toEqual([...this.#users]);
    }
    expect(await this.#recordsWith(email)).toEqual([]);
  }

  async #checkRows(): Promise<void> {
    const visits = this.#visitsPerUser;
    const users = [...this.#users].map((id) => ({ id, email: `${id}@example.org`, visits }));
    const totals = users.map(({ email }) => ({ email, visits }));
    if (this.#erasedVisits > 0) totals.push({ email: 'erased', visits: this.#erasedVisits });
    const histogram = [{ visits, users: users.length }];
    for (const [version, store] of this.#stores)
      expect(await store.call('rowsAfter', this.#head), version).toEqual({ users, histogram, totals });
  }

  #recordsWith(text: string) {
    const stored = 'select block as bytes from memoir_blocks union all select value from memoir_values';
    return sql(this.#order.connectionString, `select 1 from (${stored}) as records where bytes like '%${text}%'`);
  }
}

it.each(['one', 'many'] as const)(
  'shares a log in PostgreSQL between two versions, and each writes, saves a snapshot and erases, with writers: %s',
  async (writers) => {
    const log = new SharedLog({ connectionString: await createDatabase(), writers });
    await log.start('previous');
    await log.start('current');
    for (const [active, other, user] of [
      ['previous', 'current', 'ada'],
      ['current', 'previous', 'bob'],
    ] as const) {
      const writing = writers === 'many' ? [active, other] : [active];
      await log.write(writing);
      expect(await log.store(active).call('saveSnapshot')).toBeGreaterThan(0);
      await log.write(writing);
      await log.restart(other); // from that snapshot
      await log.erase(active, user);
      await log.write(writing);
      await log.restart(other); // from the rewritten log
      await log.restart(active); // the other version takes over
      await log.write([other]);
    }
    expect(log.reports).toEqual([]);
  },
);
