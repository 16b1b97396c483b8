import { MemoirError, SerialQueue } from '../../../core/facade.js';
import type { Consensus, ConsensusListener, Member } from '../../../fsm/node/consensus.js';
import { readAll } from '../../../fsm/replicated-fsm.js';
import type { LogEntry, StoredSnapshot } from './disk.js';
import { CHUNK_MS, KEPT_ENTRIES, type NodeParts, type Runner } from './node-parts.js';
import type { RaftNode } from './raft-node.js';

export interface HostRunnerParts extends NodeParts {
  readonly raft: RaftNode;
  /** Starts the program of the node, which calls `connect`. */
  readonly open: (runner: HostRunner) => void;
  readonly close: () => void;
  /** Sends a message that is lost, or arrives once. */
  readonly post: (to: string, arrive: (receiver: HostRunner) => void) => void;
}

/** How long a call waits for another node, in ms. */
const TIMEOUT_MS = 1000;
/** The pause before a new leader is asked again for a read, in ms. */
const RETRY_MS = 10;

/** The consensus library for a node of `openNode`, backed by a simulated Raft node. */
export class HostRunner implements Runner, Consensus {
  readonly id: string;
  applied = 0;
  readonly #parts: HostRunnerParts;
  readonly #stopped = new AbortController();
  /** The calls of the listener. They can take virtual time, so Raft does not wait for them. */
  readonly #calls = new SerialQueue();
  readonly #snapshots = new SerialQueue();
  /** Callbacks that reject the pending calls when this node loses its leadership. */
  readonly #leading = new Set<(error: Error) => void>();
  readonly #proposed = new Map<number, () => void>();
  #listener: ConsensusListener | undefined;
  #onConnected!: () => void;
  #leader: string | undefined;
  #term = 0;

  constructor(parts: HostRunnerParts) {
    this.#parts = parts;
    this.id = parts.name;
    const connected = new Promise<void>((resolve) => void (this.#onConnected = resolve));
    void this.#calls.run(() => connected);
  }

  get stopped(): AbortSignal {
    return this.#stopped.signal;
  }

  start(): void {
    const { snapshot } = this.#parts.disk.state;
    if (snapshot !== undefined) this.install(snapshot);
    this.#parts.open(this);
  }

  /** Implements `ConsensusPlan.start`. */
  async connect(listener: ConsensusListener): Promise<Consensus> {
    this.#listener = listener;
    this.#onConnected();
    listener.onLeader(this.#leader);
    await this.#calls.whenIdle();
    return this;
  }

  stop(): void {
    this.#stopped.abort();
    this.onLeader(undefined);
  }

  onLeader(leader: string | undefined): void {
    this.#leader = leader;
    this.#proposed.clear();
    for (const end of this.#leading) end(new Error(`${this.id} has lost the leadership`));
    this.#listener?.onLeader(leader);
  }

  apply(entries: readonly LogEntry[]): void {
    for (const { index } of entries) this.#proposed.get(index)?.();
    const last = entries.at(-1);
    if (last === undefined) return;
    this.#call(async () => {
      const given = entries.flatMap(({ index, term, data }) => (data ? { index, term, data } : []));
      if (given.length > 0) await this.#listener!.apply(given);
      this.applied = last.index;
      this.#term = last.term;
      const isDue = this.applied - this.#snapshotIndex >= this.#parts.snapshotEvery;
      // Ignore failures: a node that has halted takes no snapshots, and has already reported why.
      if (isDue && this.#snapshots.size === 0) this.compact(0).catch(() => undefined);
    });
  }

  install(snapshot: StoredSnapshot): void {
    this.#call(() => this.#restore(snapshot));
  }

  async #restore({ index, term, bytes }: StoredSnapshot): Promise<void> {
    await this.#synced();
    if (!this.stopped.aborted) await this.#listener!.restore(bytes);
    this.applied = index;
    this.#term = term;
  }

  #call(work: () => Promise<void>): void {
    // Ignore failures: a node that refuses a snapshot reports that itself.
    this.#calls.run(async () => (this.stopped.aborted ? undefined : work())).catch(() => undefined);
  }

  propose(data: Uint8Array): Promise<number> {
    return this.#asLeader((resolve) => {
      const index = this.#parts.raft.propose({ proposal: 0, data });
      this.#proposed.set(index, () => resolve(index));
    });
  }

  async readBarrier(): Promise<void> {
    const { raft } = this.#parts;
    const isConfirmed = () => this.#asLeader<boolean>((resolve) => raft.read(() => resolve(true)) || resolve(false));
    while (!(await isConfirmed())) await this.#sleep(RETRY_MS);
    await this.#calls.whenIdle();
  }

  async transferLeadership(): Promise<void> {
    await this.#asLeader((resolve) => resolve(this.#parts.raft.transferLeadership()));
    await this.#sleep(TIMEOUT_MS / 10);
    if (this.#parts.raft.isLeader) throw new Error('no other node has taken the leadership');
  }

  #asLeader<A>(work: (resolve: (result: A) => void) => void): Promise<A> {
    return new Promise((resolve, reject) => {
      if (!this.#parts.raft.isLeader) throw new MemoirError('LogRefused', `${this.id} is not the leader`);
      const end = (error: Error): void => {
        this.#leading.delete(end);
        reject(error);
      };
      this.#leading.add(end);
      work((result) => {
        this.#leading.delete(end);
        resolve(result);
      });
    });
  }

  members(): Promise<readonly Member[]> {
    return Promise.resolve([this.id, ...this.#parts.peers].sort().map((id) => ({ id, isVoter: true })));
  }

  requestLeader(request: Uint8Array): Promise<Uint8Array> {
    const { scheduler, post } = this.#parts;
    return new Promise((resolve, reject) => {
      if (this.#leader === undefined) throw new MemoirError('LogRefused', `${this.id} knows of no leader`);
      const cancel = scheduler.schedule(TIMEOUT_MS, () => reject(new Error('the leader has not answered')));
      const onResponse = (response: Uint8Array): void => {
        cancel();
        resolve(response);
      };
      post(this.#leader, (leader) => void leader.#respond(this.id, request.slice(), onResponse));
    });
  }

  async #respond(to: string, request: Uint8Array, onResponse: (response: Uint8Array) => void): Promise<void> {
    const response = await this.#listener?.respond(request);
    if (response !== undefined && !this.stopped.aborted) this.#parts.post(to, () => onResponse(response));
  }

  compact(upTo: number): Promise<void> {
    return this.#snapshots.run(async () => {
      const { snapshot, ...position } = await this.#calls.run(async () => ({
        index: this.applied,
        term: this.#term,
        snapshot: await this.#listener!.snapshot(),
      }));
      const persisted = this.#sleep(this.#parts.random.between(1, CHUNK_MS)).then(() => readAll(snapshot.persist()));
      const bytes = await persisted.finally(() => snapshot.release());
      this.#save({ ...position, bytes }, Math.max(position.index - KEPT_ENTRIES, upTo));
      await this.#synced();
    });
  }

  /** Stores a snapshot unless the disk has a newer one, and deletes the entries up to an index. */
  #save(snapshot: StoredSnapshot, upTo: number): void {
    const { disk } = this.#parts;
    if (this.stopped.aborted || snapshot.index < this.#snapshotIndex) return;
    disk.write({ snapshot, log: disk.state.log.filter(({ index }) => index > Math.min(upTo, snapshot.index)) });
  }

  close(): Promise<void> {
    if (!this.stopped.aborted) this.#parts.close();
    return Promise.resolve();
  }

  get #snapshotIndex(): number {
    return this.#parts.disk.state.snapshot?.index ?? 0;
  }

  /** Waits for a disk sync. Times out after a crash, so that the node can shut down. */
  #synced(): Promise<void> {
    return Promise.race([new Promise<void>((resolve) => this.#parts.disk.sync(resolve)), this.#sleep(TIMEOUT_MS)]);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#parts.scheduler.schedule(ms, resolve));
  }
}
