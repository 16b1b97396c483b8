import { Cancellation, MemoirError, SerialQueue, type Abort } from '../../core/facade.js';
import type { ReplicatedStore, SwappableLog } from '../../store/facade.js';
import { ANNOUNCEMENTS, type LocalConsensus } from './consensus.js';
import { Freshness } from './member/freshness.js';
import type { NodeSettings } from './node-settings.js';
import { Fence, type ReplicatedState } from './replication/replicated-state.js';
import { runtimeUntil, Wakeup, type Runtime } from './runtime.js';
import type { MemberStatus, NodeStatus } from './status-types.js';

/** What the parts of a node share. Each part lists the members that it uses, and `NodeHost` supplies them. */
export abstract class NodeState {
  readonly settings: NodeSettings;
  readonly runtime: Runtime;
  /** Distinguishes this process from earlier ones of the same member. */
  readonly process: string;
  readonly closed = new Cancellation();
  /** Notified when entries were applied, and when anything else here has changed. */
  readonly changed: Wakeup;
  /** Notified when the leader may answer differently, so that reports and refused requests are repeated early. */
  readonly askAgain: Wakeup;
  readonly freshness: Freshness;
  readonly fence = new Fence();
  /** Serializes the work on the leader's copy of a history. */
  readonly copies = new SerialQueue();
  log!: SwappableLog;
  consensus!: LocalConsensus;
  isConnected = false;
  /** Undefined if the data do not fit this release. The node then still stores entries, and votes. */
  store: ReplicatedStore | undefined;
  /** The store also after it was given up. It then refuses all reads, and gets no batches. */
  opened!: ReplicatedStore;
  /** See `programOf`. */
  program = '';
  releaseId = '';
  /** Why there is no `store`. */
  unfit: MemoirError | undefined;
  /** The id of the leader; undefined if none is known. */
  leader: string | undefined;
  /** Aborts when that changes, or the node closes. */
  leaderChange = new Cancellation();
  halted: MemoirError | undefined;
  /** Ends the timers of `runtime`. */
  protected readonly ended = new Cancellation();

  protected constructor(settings: NodeSettings) {
    this.settings = settings;
    this.runtime = runtimeUntil(this.ended, settings.runtime);
    this.process = this.runtime.randomId();
    this.changed = new Wakeup(this.runtime);
    this.askAgain = new Wakeup(this.runtime);
    this.freshness = new Freshness(this.runtime, () => this.askAgain.notify());
  }

  get state(): ReplicatedState {
    return this.fence.state;
  }

  get isClosed(): boolean {
    return this.closed.aborted;
  }

  get isRunning(): boolean {
    return !this.isClosed && this.halted === undefined;
  }

  /** The index of the newest batch in the store. */
  get appliedIndex(): number {
    return this.opened.parts.log.head + this.opened.indexBase;
  }

  /** False before the first claim and during a recovery, while the lineage or the indexes may yet change. */
  get isReadable(): boolean {
    return this.state.term > 0 && this.state.isRecovered !== true;
  }

  /** True if the last leader that has prepared the data had the definitions, commands and `release` of this node. */
  get hasLogRelease(): boolean {
    return this.store?.hasLogRelease === true && (this.state.program ?? this.program) === this.program;
  }

  /** Resolves when the node has caught up once, has stopped, or the signal aborts. */
  async whenStarted(signal?: Abort): Promise<void> {
    await this.until(() => this.freshness.hasStarted, signal).catch(() => undefined);
  }

  /** @throws `LogRefused` if the data do not fit this release */
  openStore(): ReplicatedStore {
    if (this.store === undefined) throw this.unfit!;
    return this.store;
  }

  notLeader(): MemoirError {
    const message = `only the leader can do this, which is ${this.leader ?? 'not elected yet'}`;
    return this.halted ?? new MemoirError('LogRefused', message, { reason: 'NoLeader' });
  }

  /** @throws `StoreClosed`; `LogRefused` if the node has halted */
  checkRunning(): void {
    if (this.isClosed) throw new MemoirError('StoreClosed', 'the node is closed');
    if (this.halted !== undefined) throw this.halted;
  }

  /** Waits until a condition holds. Resolves with false if the signal aborts first. @throws as `checkRunning` */
  async until(condition: () => boolean, signal: Abort | undefined): Promise<boolean> {
    for (;;) {
      this.checkRunning();
      if (condition()) return true;
      if (signal?.aborted === true) return false;
      await this.changed.next(signal);
    }
  }

  report(error: unknown): void {
    try {
      this.settings.onError(error);
    } catch {
      // There is nowhere to report an error that `onError` itself throws.
    }
  }

  /** Wakes the calls that wait for this leader. Members in other processes find out by asking again. */
  announce(): void {
    this.consensus[ANNOUNCEMENTS]?.next();
    this.askAgain.notify();
    this.changed.notify();
  }

  /** True from the moment that `close` refuses new calls. */
  abstract readonly isClosing: boolean;
  abstract readonly isLeader: boolean;
  abstract readonly members: readonly MemberStatus[];
  /** What this node shows of itself, and tells the leader. */
  abstract ownStatus(): Omit<NodeStatus, 'leader' | 'members'>;
  /** Resolves when the store has every batch that the cluster had committed before the call. */
  abstract readonly sync: () => Promise<void>;
  /** Why the store takes no transactions; undefined if it does. */
  abstract readonly refusal: () => MemoirError | undefined;
  /** What keeps this member from following its leader. It completes "…, because". */
  abstract problem(): string | undefined;
  /** `close` waits for the call until `endCall`. @throws `StoreClosed` */
  abstract beginCall(): void;
  abstract endCall(): void;
  abstract respond(request: Uint8Array): Promise<Uint8Array>;
  /** Call it when the node has every entry that the leader had a moment ago. */
  abstract onCaughtUp(): void;
  /** @param at when the request was sent that the leader has answered with this entry */
  abstract onLeaderEntry(entry: number, at: number): void;
  /** Call it when entries were applied, or the folder has got batches. */
  abstract onProgress(): void;
  abstract halt(cause: unknown): void;
  /** Stops the store of a node whose release cannot read the data. */
  abstract giveUpStore(cause: unknown): void;
}
