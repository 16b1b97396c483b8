import { MemoirError, messageOf, SerialQueue } from '../../../core/facade.js';
import { readAll } from '../../replicated-fsm.js';
import type { Entry, FsmSnapshot } from '../../types.js';
import type { NodeState } from '../node-state.js';
import { refused, REPLACE } from '../refusals.js';
import type { Forwarder } from '../requests/forwarder.js';
import type { Upgrade } from '../../upgrade/upgrade.js';
import type { Appender } from './appender.js';
import { readClusterSnapshot, takeClusterSnapshot, type SnapshotHost } from './cluster-snapshot.js';
import type { Compaction } from './compaction.js';
import type { FolderFollower } from './folder-follower.js';
import { isOldEntry } from './messages.js';
import type { Counted } from './replicated-state.js';

type ApplierHost = SnapshotHost &
  Pick<
    NodeState,
    | 'askAgain'
    | 'checkRunning'
    | 'fence'
    | 'halt'
    | 'halted'
    | 'isClosed'
    | 'onProgress'
    | 'process'
    | 'state'
    | 'store'
  > & {
    readonly appender: Pick<Appender, 'fail' | 'isOfStore' | 'onCounted'>;
    readonly folder: Pick<FolderFollower, 'add' | 'backlog' | 'isCurrent' | 'onReplaced' | 'onSnapshot' | 'require'>;
    readonly forwarder: Pick<Forwarder, 'giveUp' | 'onAnswers' | 'onClaim'>;
    readonly compaction: Pick<Compaction, 'isDeleting'>;
    readonly upgrade: Pick<Upgrade, 'add' | 'isDue' | 'restore' | 'snapshot'>;
    readonly leadership: { onFenced(): void } | undefined;
  };

/** Implements the calls of the consensus library that deliver its log. */
export class Applier {
  readonly #host: ApplierHost;
  readonly #calls = new SerialQueue();

  constructor(host: ApplierHost) {
    this.#host = host;
  }

  apply(entries: readonly Entry[]): Promise<void> {
    const host = this.#host;
    return this.#run(async () => {
      for (const entry of entries) {
        if (host.halted !== undefined) return;
        const waiting = this.#apply(entry);
        if (waiting !== undefined) await waiting;
      }
      await host.folder.backlog();
    }).catch(() => undefined);
  }

  snapshot(): Promise<FsmSnapshot> {
    const host = this.#host;
    return this.#calls.run(() => {
      host.checkRunning();
      if (host.upgrade.isDue) return Promise.resolve(host.upgrade.snapshot());
      if (!host.fence.isWhole || !host.folder.isCurrent || host.compaction.isDeleting)
        throw refused('this node is in the middle of a change');
      return Promise.resolve(takeClusterSnapshot(host));
    });
  }

  async restore(source: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const host = this.#host;
    const bytes = source instanceof Uint8Array ? new Uint8Array(source) : await readAll(source);
    await this.#run(async () => {
      if (host.halted !== undefined) throw host.halted;
      if (host.upgrade.restore(bytes)) return;
      const { state, content } = readClusterSnapshot(bytes);
      if (state.entry <= host.state.entry) return;
      host.fence.restore(state);
      const unknown = new MemoirError('OutcomeUnknown', 'this node has got a snapshot in place of entries');
      host.forwarder.giveUp(unknown.message);
      await this.#dropPending(unknown);
      host.folder.onSnapshot(state, content);
    });
  }

  whenIdle(): Promise<void> {
    return this.#calls.whenIdle();
  }

  /** A failure halts the node, because it would otherwise skip a part of the log. */
  #run(work: () => Promise<void>): Promise<void> {
    const host = this.#host;
    return this.#calls.run(async () => {
      try {
        if (!host.isClosed) await work();
      } catch (error) {
        host.halt(error);
        throw error;
      } finally {
        host.onProgress();
      }
    });
  }

  /** Returns a promise if the next entry has to wait. */
  #apply(entry: Entry): Promise<void> | undefined {
    const host = this.#host;
    if (host.state.term === 0 && isOldEntry(entry.data)) {
      host.upgrade.add(entry);
      return void host.fence.pass(entry);
    }
    const counted = this.#take(entry);
    if (counted === undefined) return undefined;
    const { message, bodies } = counted;
    const { state, folder, forwarder, appender, store } = host;
    if (message.kind === 'claim') return this.#onClaim();
    if (message.kind === 'replace') folder.onReplaced(bodies[0]);
    if (message.kind === 'replace' || message.kind === 'deployed') appender.onCounted(message);
    if (message.kind !== 'group') return undefined;
    const answers = message.answers?.[host.process];
    if (answers !== undefined) forwarder.onAnswers(answers);
    // The store may begin its next append as soon as this one has ended.
    const published = state.writer === host.process ? store?.whenAppended() : undefined;
    const group = { lineage: state.lineage, first: message.first, bodies, schema: state.schema! };
    const isOfStore = appender.isOfStore;
    folder.add(group, appender.onCounted(message) && isOfStore);
    return published;
  }

  #take(entry: Entry): Counted | undefined {
    try {
      return this.#host.fence.take(entry);
    } catch (cause) {
      const code = cause instanceof MemoirError ? cause.code : 'Damaged';
      const message = `entry ${entry.index} of the replicated log cannot be used: ${messageOf(cause)}. ${REPLACE}`;
      throw new MemoirError(code, message, { cause });
    }
  }

  async #onClaim(): Promise<void> {
    const host = this.#host;
    host.forwarder.onClaim(host.state.term);
    await this.#dropPending(refused('the leader has changed'));
    host.folder.require(host.state);
    host.askAgain.notify();
  }

  async #dropPending(error: MemoirError): Promise<void> {
    const { leadership, appender, store } = this.#host;
    leadership?.onFenced();
    appender.fail(error);
    await store?.dropPending(() => refused('the transaction was not committed, because the leader has changed'));
  }
}
