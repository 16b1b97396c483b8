import { MemoirError, SerialQueue } from '../../core/facade.js';
import type { Consensus, ConsensusListener, ConsensusPlan } from '../../fsm/host/consensus.js';
import { readAll } from '../../fsm/replicated-fsm.js';
import type { Entry } from '../../fsm/types.js';

/** A node that is running. */
interface Running {
  readonly listener: ConsensusListener;
  readonly calls: SerialQueue;
  /** The index up to which it has got the log. */
  delivered: number;
}

/**
 * A replicated log in the memory of one process, for tests of a program that uses `openNode`. It has no elections and
 * no faults: the first node that runs is the leader, and an entry is committed at once.
 */
export class LocalCluster {
  /** Undefined for a member that is not running. */
  readonly #members = new Map<string, Running | undefined>();
  #entries: Entry[] = [];
  /** The index up to which the entries are deleted. The snapshot covers them. */
  #deleted = 0;
  #snapshot: { readonly index: number; readonly bytes: Uint8Array } | undefined;
  #index = 0;
  #term = 0;
  #leader: string | undefined;

  /** The id of the leader; undefined if no node is running. */
  get leader(): string | undefined {
    return this.#leader;
  }

  /** The option `consensus` for a node. It is a member from now on, also while it is closed. */
  member(id: string): ConsensusPlan {
    if (!this.#members.has(id)) this.#members.set(id, undefined);
    return { start: (listener) => this.#start(id, listener) };
  }

  /** Removes a member, which should be closed. */
  remove(id: string): void {
    this.#members.delete(id);
    if (this.#leader === id) this.#electOther(id);
  }

  /** Makes a running node the leader, in a new term. */
  elect(id: string | undefined): void {
    this.#leader = id;
    this.#term++;
    // As Raft's empty entry at the start of a term.
    this.#index++;
    for (const running of this.#members.values()) running?.listener.onLeader(id);
  }

  /** Commits an entry without a node, such as a command that `createFsm` has encoded. Returns its index. */
  append(data: Uint8Array): number {
    this.#entries.push({ index: ++this.#index, term: this.#term, data });
    this.#deliverToAll();
    return this.#index;
  }

  async #start(id: string, listener: ConsensusListener): Promise<Consensus> {
    const running = { listener, calls: new SerialQueue(), delivered: 0 };
    await this.#deliver(running);
    this.#members.set(id, running);
    this.#deliverToAll();
    if (this.#leader === undefined) this.elect(id);
    else listener.onLeader(this.#leader);
    const asLeader = async <A>(work: () => A | Promise<A>): Promise<A> => {
      if (this.#leader !== id) throw new MemoirError('LogRefused', `${id} is not the leader`);
      return await work();
    };
    return {
      id,
      propose: (data) => asLeader(() => this.append(data)),
      readBarrier: () => asLeader(() => this.#deliver(running)),
      members: () => Promise.resolve(Array.from(this.#members.keys(), (member) => ({ id: member, isVoter: true }))),
      requestLeader: (request) => this.#request(request),
      transferLeadership: () => asLeader(() => this.#electOther(id)),
      compact: (upTo) => this.#compact(running, upTo),
      restore: (bytes, index) => asLeader(() => this.#restore(running, bytes, index)),
      close: () => {
        if (this.#members.has(id)) this.#members.set(id, undefined);
        if (this.#leader === id) this.#electOther(id);
        return running.calls.whenIdle();
      },
    };
  }

  #electOther(id: string): void {
    const running = [...this.#members.keys()].filter((one) => this.#members.get(one) !== undefined);
    this.elect(running[(running.indexOf(id) + 1) % running.length]);
  }

  async #request(request: Uint8Array): Promise<Uint8Array> {
    const leader = this.#members.get(this.#leader ?? '');
    if (leader === undefined) throw new MemoirError('LogRefused', 'there is no leader');
    return await leader.listener.respond(request.slice());
  }

  #deliverToAll(): void {
    // A node that refuses a snapshot reports that itself.
    for (const running of this.#members.values()) if (running) this.#deliver(running).catch(() => undefined);
  }

  #deliver(running: Running): Promise<void> {
    return running.calls.run(async () => {
      while (running.delivered < this.#deleted) {
        const { index, bytes } = this.#snapshot!;
        await running.listener.restore(bytes);
        running.delivered = index;
      }
      const entries = this.#entries.slice(this.#entries.findLastIndex(({ index }) => index <= running.delivered) + 1);
      running.delivered = this.#index;
      if (entries.length > 0) await running.listener.apply(entries);
    });
  }

  async #compact(running: Running, upTo: number): Promise<void> {
    if (upTo <= this.#deleted) return;
    const before = this.#snapshot;
    const [snapshot, index] = await running.calls.run(
      async () => [await running.listener.snapshot(), running.delivered] as const,
    );
    const bytes = await readAll(snapshot.persist()).finally(() => snapshot.release());
    if (this.#snapshot !== before) return this.#compact(running, upTo);
    // The members share the log, so those that are running get their entries first.
    await Promise.allSettled([...this.#members.values()].map(async (one) => one && this.#deliver(one)));
    if (this.#snapshot === before) this.#replaceLog(upTo, { index, bytes });
  }

  async #restore(running: Running, bytes: Uint8Array, index: number): Promise<void> {
    this.#index = Math.max(this.#index, index) + 1;
    this.#replaceLog(this.#index, { index: this.#index, bytes });
    this.#deliverToAll();
    await this.#deliver(running);
  }

  #replaceLog(upTo: number, snapshot: { readonly index: number; readonly bytes: Uint8Array }): void {
    this.#snapshot = snapshot;
    this.#deleted = upTo;
    this.#entries = this.#entries.filter(({ index }) => index > upTo);
  }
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
