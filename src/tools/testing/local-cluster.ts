import { Subject } from 'rxjs';

import { binarySearch, MemoirError, SerialQueue } from '../../core/facade.js';
import {
  ANNOUNCEMENTS,
  type ConsensusListener,
  type ConsensusPlan,
  type LocalConsensus,
} from '../../fsm/node/consensus.js';
import { readAll } from '../../fsm/replicated-fsm.js';
import type { Entry } from '../../fsm/types.js';

interface Snapshot {
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** What a member has stored, and its node while that runs. */
interface Server {
  snapshot: Snapshot | undefined;
  /** The index up to which the member has deleted its entries. */
  deleted: number;
  /** The index up to which the member has received the log. */
  stored: number;
  node: { readonly listener: ConsensusListener; readonly calls: SerialQueue; delivered: number } | undefined;
}

/**
 * A replicated log in the memory of one process, for tests of a program that uses `openNode`. It has no elections and
 * no faults: the first node that runs is the leader, and an entry is committed immediately. Under fake timers,
 * nodes open, run commands, read, change their leader and close while the time stands still.
 */
export class LocalCluster {
  readonly #servers = new Map<string, Server>();
  readonly #entries: Entry[] = [];
  readonly #announcements = new Subject<void>();
  #index = 0;
  #term = 0;
  #leader: string | undefined;

  /** The id of the leader; undefined if no node is running. */
  get leader(): string | undefined {
    return this.#leader;
  }

  /** The option `consensus` for a node. It is a member from now on, also while it is closed. */
  member(id: string): ConsensusPlan {
    const create = (): Server => ({ snapshot: undefined, deleted: 0, stored: 0, node: undefined });
    const server = this.#servers.getOrInsertComputed(id, create);
    return { start: (listener) => this.#start(id, server, listener) };
  }

  /** Removes a member whose node is closed. */
  remove(id: string): void {
    this.#servers.delete(id);
  }

  /** Makes a running node the leader, in a new term. */
  elect(id: string | undefined): void {
    this.#leader = id;
    this.#term++;
    // Skip one index, as Raft's empty entry at the start of a term does.
    this.#index++;
    for (const { node } of this.#servers.values()) node?.listener.onLeader(id);
  }

  /** Commits an entry without a node. Returns its index. */
  append(data: Uint8Array): number {
    this.#entries.push({ index: ++this.#index, term: this.#term, data });
    this.#deliverToAll();
    return this.#index;
  }

  async #start(id: string, server: Server, listener: ConsensusListener): Promise<LocalConsensus> {
    const node = { listener, calls: new SerialQueue(), delivered: 0 };
    const stop = (): Promise<void> => {
      server.node = undefined;
      if (this.#leader === id) this.#electOther(id);
      return node.calls.whenIdle();
    };
    server.node = node;
    await this.#deliver(server).catch((error: unknown) => stop().then(() => Promise.reject(error)));
    if (this.#leader === undefined) this.elect(id);
    else listener.onLeader(this.#leader);
    const asLeader = async <A>(work: () => A | Promise<A>): Promise<A> => {
      if (this.#leader !== id) throw new MemoirError('LogRefused', `${id} is not the leader`);
      return await work();
    };
    return {
      id,
      propose: (data) => asLeader(() => this.append(data)),
      readBarrier: () => asLeader(() => this.#deliver(server)),
      members: () => Promise.resolve(Array.from(this.#servers.keys(), (member) => ({ id: member, isVoter: true }))),
      requestLeader: (request) => this.#request(request),
      transferLeadership: () => asLeader(() => this.#electOther(id)),
      compact: (upTo) => this.#compact(server, node, upTo),
      close: stop,
      [ANNOUNCEMENTS]: this.#announcements,
    };
  }

  #electOther(id: string): void {
    const running = [...this.#servers].filter(([, { node }]) => node !== undefined).map(([other]) => other);
    this.elect(running[(running.indexOf(id) + 1) % running.length]);
  }

  async #request(request: Uint8Array): Promise<Uint8Array> {
    const leader = this.#servers.get(this.#leader ?? '')?.node;
    if (leader === undefined) throw new MemoirError('LogRefused', 'there is no leader');
    return await leader.listener.respond(request.slice());
  }

  #deliverToAll(): void {
    // Ignore failures: a node that refuses a snapshot reports that itself.
    for (const server of this.#servers.values()) this.#deliver(server).catch(() => undefined);
  }

  async #deliver(server: Server): Promise<void> {
    const { node } = server;
    if (node === undefined) return;
    const leader = this.#servers.get(this.#leader ?? '') ?? server;
    if (server.stored < leader.deleted) install(server, leader.snapshot!);
    server.stored = this.#index;
    await node.calls.run(async () => {
      const { snapshot, stored } = server;
      if (snapshot !== undefined && node.delivered < snapshot.index) await node.listener.restore(snapshot.bytes);
      const after = (index: number): number =>
        binarySearch(0, this.#entries.length, (at) => this.#entries[at]!.index > index);
      const entries = this.#entries.slice(after(Math.max(node.delivered, snapshot?.index ?? 0)), after(stored));
      node.delivered = stored;
      if (entries.length > 0) await node.listener.apply(entries);
    });
  }

  async #compact(server: Server, node: NonNullable<Server['node']>, upTo: number): Promise<void> {
    const capture = async () => ({ snapshot: await node.listener.snapshot(), index: node.delivered });
    const { snapshot, index } = await node.calls.run(capture);
    const bytes = await readAll(snapshot.persist()).finally(() => snapshot.release());
    if (index >= (server.snapshot?.index ?? 0)) server.snapshot = { index, bytes };
    server.deleted = Math.max(server.deleted, upTo);
  }
}

function install(server: Server, snapshot: Snapshot): void {
  server.snapshot = snapshot;
  server.deleted = server.stored = snapshot.index;
}

/**
 * Creates a replicated log in memory, on which the nodes of a test run; see {@link LocalCluster}.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { openNode } from 'memoir/fsm';
 * import { localCluster } from 'memoir/testing';
 *
 * const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const commands = { add: commandOn(tables)(t.string, (tx, id) => void tx.jobs.put({ id })) };
 * const cluster = localCluster();
 * await using first = await openNode({ tables, commands, consensus: cluster.member('n1') });
 * await using second = await openNode({ tables, commands, consensus: cluster.member('n2') });
 * await second.run('add', 'web');
 * console.log(cluster.leader, await first.read((db) => db.jobs.size)); // n1 1
 * ```
 */
export function localCluster(): LocalCluster {
  return new LocalCluster();
}
