import type { LogPlan } from '../../log/byte-log.js';
import { platform } from '../../platform/platform.js';
import type { Row } from '../../storage/postgres/postgres-client.js';
import { SYNC_COMMIT } from '../../log/stored/sync-commit.js';
import type { Catalog, Claim, Elsewhere, Forwarding, PollRequest, PollResult, ReleaseRecords } from '../catalog.js';
import type { JobRecords, StoreCopies } from '../fleet/fleet-types.js';
import { WAKE_AHEAD_MS } from '../resident-store.js';
import { beingDeletedError, beingReplacedError, deletedError } from '../store-names.js';
import { catalogStatements, leftPrefix } from './catalog-statements.js';
import { ProcessLease, type LeaseParts } from './process-lease.js';
import { postgresCopies } from './store-copies.js';

/** Renewals of the lease within `takeoverMs`. */
const RENEWALS = 3;
/** How long the owners of stores are cached, in ms. A takeover can be later by that much. */
const OWNERS_MS = 400;

export interface PostgresCatalogParts extends LeaseParts {
  readonly logNamed: (name: string) => LogPlan;
}

interface Peer {
  readonly address: string | null;
  /** Whether the peer has room, and wakes stores up. */
  readonly hasRoom: boolean;
}

type Polled = PollResult & { readonly peers: readonly Peer[]; readonly hasExpired: boolean; readonly hasLeft: boolean };

/** The catalog of stores in PostgreSQL, which also places them on processes. */
export class PostgresCatalog implements Catalog {
  readonly pollMs: number;
  readonly copies: StoreCopies;
  readonly jobs: JobRecords;
  readonly releases: ReleaseRecords;
  readonly #parts: PostgresCatalogParts;
  readonly #sql: ReturnType<typeof catalogStatements>;
  readonly #lease: ProcessLease;
  /** The owners that were looked up since `#ownersSince`, by store. */
  readonly #owners = new Map<string, Elsewhere>();
  #ownersSince = 0;
  #peers: readonly Peer[] = [];
  #nextPeer = 0;
  /** Since when all polls have found another process with the address of this one. */
  #sharedSince: number | undefined;

  constructor(parts: PostgresCatalogParts) {
    this.pollMs = Math.min(WAKE_AHEAD_MS, parts.takeoverMs / RENEWALS);
    this.copies = postgresCopies(parts, this, parts.logNamed(parts.fleet).codec);
    this.jobs = postgresJobs(parts);
    this.releases = postgresReleases(parts);
    this.#parts = parts;
    this.#sql = catalogStatements(parts.tables);
    this.#lease = new ProcessLease(parts);
  }

  async has(name: string): Promise<boolean> {
    return (await this.#find(name))?.isDeleted === false;
  }

  /** Looks up a store without claiming it, for a read-only process. */
  async find(name: string): Promise<Pick<Claim, 'id' | 'log'> | undefined> {
    const found = await this.#find(name);
    return found?.isDeleted === false ? { id: found.log, log: this.#parts.logNamed(found.log) } : undefined;
  }

  async *list(after: string): AsyncIterable<string> {
    for (let last: string | undefined = after; last !== undefined;) {
      const names: string[] = (await this.#query(this.#sql.list, last)).map(([name]) => name!);
      yield* names;
      last = names.at(-1);
    }
  }

  async create(name: string): Promise<boolean> {
    const log = `${this.#parts.fleet}/${platform.lineage()}`;
    while ((await this.#query(this.#sql.create, name, log)).length === 0) {
      const found = await this.#find(name);
      // An attempt whose answer was lost may have created the store.
      if (found?.isDeleted === false) return found.log === log;
      if (found === undefined && (await this.#query(this.#sql.findTombstone, name)).length > 0)
        throw deletedError(name);
      if (!(await this.purge(name))) throw beingDeletedError(name);
    }
    return true;
  }

  async claim(name: string, forwarding: Forwarding): Promise<Claim | Elsewhere | undefined> {
    if (platform.elapsed() - this.#ownersSince > OWNERS_MS) {
      this.#owners.clear();
      this.#ownersSince = platform.elapsed();
    }
    if (forwarding !== 'never' && this.#owners.has(name)) return this.#owners.get(name);
    const withRoom = forwarding === 'anywhere' ? this.#choose(this.#peers.filter(({ hasRoom }) => hasRoom)) : undefined;
    // Try to claim without a lookup first, since most claimed stores have no owner.
    let claim = withRoom === undefined ? await this.#claim(this.#sql.claim, name, undefined) : undefined;
    while (claim === undefined) {
      const found = await this.#find(name);
      if (found === undefined || found.isDeleted) return undefined;
      const { owner, address, hasExpired } = found;
      if (owner === null && withRoom !== undefined) return withRoom;
      if (hasExpired) await this.#lease.endExpired();
      else if (forwarding !== 'never' && this.#isOther(address)) return this.#owners.set(name, { address }).get(name);
      claim = await this.#claim(this.#sql.claim, name, owner);
      // Either the store has changed hands meanwhile, or the lease has ended.
      if (claim === undefined) await this.#lease.renew();
    }
    return claim;
  }

  claimDue(name: string, time: number): Promise<Claim | undefined> {
    return this.#claim(this.#sql.claimDue, name, storedTime(time));
  }

  async markDeleted(name: string): Promise<boolean> {
    if ((await this.#query(this.#sql.findReplacement, name)).length > 0) throw beingReplacedError(name);
    const found = await this.#find(name);
    if (found !== undefined) await this.#query(this.#sql.markDeleted, name, found.log);
    this.#owners.delete(name);
    return found !== undefined;
  }

  async purge(name: string): Promise<boolean> {
    const [found] = await this.#query(this.#sql.findDeleted, name);
    if (found === undefined) return true;
    const [log, isClosed] = found;
    if (isClosed !== 't') return false;
    await this.#deleteLog(log!);
    await this.#query(this.#sql.forget, name, log);
    return true;
  }

  async leaveAll(release: number): Promise<void> {
    let last: string | undefined = '';
    while (last !== undefined)
      last = (await this.#query(this.#sql.leavePage, last, leftPrefix(release)))[0]?.[0] ?? undefined;
  }

  async poll(request: PollRequest): Promise<PollResult> {
    const { hasRoom, time, limit, guestIn, release = 0 } = request;
    this.#lease.hasRoom = hasRoom && limit > 0;
    await this.#lease.current();
    const leavesWork = !hasRoom && this.#peers.some((peer) => peer.hasRoom);
    const ownPrefix = leftPrefix(limit > 0 ? release : 0);
    const values = [this.#parts.fleet, storedTime(time), leavesWork ? 0 : limit, guestIn, ownPrefix];
    const read = async () => JSON.parse((await this.#lease.renew(this.#sql.poll, values))[0]!) as Polled;
    let polled = await read();
    if (polled.hasExpired) await this.#lease.endExpired();
    if (polled.hasLeft) await this.#query(this.#sql.takeLeft, ownPrefix);
    if (polled.hasExpired || polled.hasLeft) polled = await read();
    this.#peers = polled.peers;
    return { ...polled, sharedAddress: this.#sharedAddress() };
  }

  async withdraw(): Promise<void> {
    this.#lease.address = undefined;
    await this.poll({ hasRoom: false, time: 0, limit: 0, guestIn: [] });
  }

  peer(): Elsewhere | undefined {
    return this.#choose(this.#peers);
  }

  async close(): Promise<void> {
    // Ignore a failure to end the lease: it expires by itself.
    await this.#lease.end().catch(() => undefined);
    await this.#parts.client.close();
  }

  async #claim(text: string, name: string, condition: unknown): Promise<Claim | undefined> {
    const { fleet, logNamed } = this.#parts;
    const lease = await this.#lease.current();
    const [row] = await this.#lease.write(lease, text, [fleet, name, lease, condition]);
    if (row === undefined) return undefined;
    this.#owners.delete(name);
    const id = row[0]!;
    return {
      id,
      log: logNamed(id),
      isOwner: row[1] === 't',
      wakeAtBefore: Number(row[2] ?? Infinity),
      isValid: () => this.#lease.isValid(lease),
      invalidate: () => this.#lease.abandon(lease),
      resign: async (wakeAt) =>
        void (await this.#lease.write(lease, this.#sql.resign, [fleet, name, lease, storedTime(wakeAt)])),
      release: (wakeAt, leftBy) => this.#release(name, lease, id, wakeAt, leftBy),
    };
  }

  async #release(name: string, lease: string, log: string, wakeAt: number, leftBy?: number): Promise<void> {
    const release = async (): Promise<readonly Row[]> => {
      if (leftBy !== undefined) await this.#query(this.#sql.leave, name, leftPrefix(leftBy));
      return this.#lease.write(lease, this.#sql.release, [this.#parts.fleet, name, lease, storedTime(wakeAt), log]);
    };
    const rows = await release().catch((error: unknown) => {
      // Abandon the lease, or the store would keep an owner that never wakes it up.
      this.#lease.abandon(lease);
      throw error;
    });
    // The store was deleted while this process was presumed dead. Delete anything that it has written since.
    if (rows.length === 0 && !this.#lease.isValid(lease)) await this.#deleteLog(log);
  }

  async #deleteLog(log: string): Promise<void> {
    const { client, tables } = this.#parts;
    const isLeft = `select exists (select from ${tables.blocks} where log = $1)
      or exists (select from ${tables.values} where log = $1)`;
    while ((await client.query(isLeft, [log]))[0]![0] === 't')
      for (const text of this.#sql.deleteRows) await client.query(text, [log]);
  }

  async #find(name: string) {
    const [row] = await this.#query(this.#sql.find, name);
    if (row === undefined) return undefined;
    const [isDeleted, owner = null, address = null, hasExpired, log] = row;
    return { isDeleted: isDeleted === 't', owner, address, hasExpired: hasExpired === 't', log: log! };
  }

  /** Picks another process that accepts requests, round-robin. */
  #choose(peers: readonly Peer[]): Elsewhere | undefined {
    const addresses = peers.map(({ address }) => address).filter((address) => this.#isOther(address));
    return addresses.length === 0 ? undefined : { address: addresses[this.#nextPeer++ % addresses.length]! };
  }

  /** This process's address, if a peer has also used it for longer than a dead predecessor's lease could last. */
  #sharedAddress(): string | undefined {
    const { address, takeoverMs } = this.#parts;
    const now = platform.elapsed();
    this.#sharedSince = this.#peers.some((peer) => peer.address === address) ? (this.#sharedSince ?? now) : undefined;
    return now - (this.#sharedSince ?? now) > 2 * takeoverMs ? address : undefined;
  }

  /** True for an address other than this process's own, which a dead predecessor's lease may still list. */
  #isOther(address: string | null): address is string {
    return address !== null && address !== this.#parts.address;
  }

  #query(text: string, ...values: readonly unknown[]): Promise<readonly Row[]> {
    return this.#parts.client.query(text, [this.#parts.fleet, ...values]);
  }
}

function storedTime(time: number): number | null {
  return time > Number.MAX_SAFE_INTEGER ? null : Math.max(0, Math.floor(time));
}

/** Keeps the progress of each job as a value of a log that has no blocks. */
function postgresJobs({ client, tables, fleet }: LeaseParts): JobRecords {
  const log = `${fleet}/jobs`;
  const select = `select convert_from(value, 'UTF8') from ${tables.values} where log = $1 and name = $2`;
  const upsert = `insert into ${tables.values} (log, name, value) select $1, $2, $3 where ${SYNC_COMMIT}
    on conflict (log, name) do update set value = excluded.value`;
  return {
    load: async (job) => (await client.query(select, [log, job]))[0]?.[0] ?? undefined,
    async save(job, text) {
      await client.query(upsert, [log, job, Buffer.from(text)]);
    },
  };
}

/** Keeps each record as a value of a log that has no blocks. */
function postgresReleases({ client, tables, fleet }: LeaseParts): ReleaseRecords {
  const log = `${fleet}/releases`;
  // Compare by length and text: PostgreSQL could apply a numeric cast to other logs' names, which are not numbers.
  const select = `select name, convert_from(value, 'UTF8') from ${tables.values}
    where log = $1 and (length(name), name) >= (length($2::text), $2::text)`;
  const insert = `insert into ${tables.values} (log, name, value) select $1, $2, $3 where ${SYNC_COMMIT}
    on conflict do nothing`;
  return {
    async load(from) {
      const rows = await client.query(select, [log, String(from)]);
      return new Map(rows.map(([name, text]) => [Number(name), text!]));
    },
    async add(number, text) {
      await client.query(insert, [log, String(number), Buffer.from(text)]);
    },
  };
}
