// The upgrade of a cluster that has replicated commands, as memoir 0.13 and earlier have.
//
// - Old entries wait in memory. Nothing is changed until a leader of this version has heard from a majority.
// - That leader applies them, and its first claim names the hash of the resulting rows.
// - Each other member then applies them, too. If it cannot, or gets other rows, it copies the leader's history.

import { messageOf } from '../../core/facade.js';
import {
  asChunks,
  ByteReader,
  deletedBeforeIn,
  deletedOffsetIn,
  erasedBeforeIn,
  hashOfState,
  summarizeSnapshot,
  type NextHistory,
} from '../../store/facade.js';
import type { Entry, FsmSnapshot } from '../types.js';
import type { NodeState } from '../node/node-state.js';
import { refused } from '../node/refusals.js';
import { counted } from '../node/replication/cluster-snapshot.js';
import { decodeMessage, encodeMessage, type Boundary } from '../node/replication/messages.js';
import { textOfRecords, unownedRecord } from '../node/replication/position-records.js';
import {
  CHOICE,
  environmentVariable,
  obstacleFor,
  type Candidate,
  type Obstacle,
  type OldMember,
} from './first-leader.js';
import { oldPositions } from './old-positions.js';
import { codecsOf, isBehindSnapshot, Replay, type ReplayHost } from './replay.js';

type UpgradeHost = ReplayHost &
  Pick<NodeState, 'consensus' | 'isLeader' | 'log' | 'openStore' | 'report' | 'settings' | 'state' | 'store'> & {
    readonly folder: { swap(next: NextHistory): Promise<void> };
  };

/** The content of the file `memoir-agreement`. See src/log/format/format.md. */
interface Agreement {
  readonly lineage: string;
  readonly stateId: string;
  readonly divergedAt?: number;
  readonly findings: {
    readonly diverged: readonly { readonly stateId: string }[];
    readonly disputes: readonly unknown[];
  };
}

/** The header of a snapshot that only passes on the old log. */
interface Kept {
  readonly old: readonly (readonly [index: number, term: number])[];
}

/** The first byte of an Avro container file, which an old snapshot is. */
const AVRO_START = 'O'.charCodeAt(0);

export class Upgrade {
  readonly #host: UpgradeHost;
  #old: { snapshot: Uint8Array | undefined; entries: Entry[] } | undefined;
  #agreement: Agreement | undefined;
  #isApplied = false;
  #isVerified = false;
  #hasTried = false;
  #reported: string | undefined;

  constructor(host: UpgradeHost) {
    this.#host = host;
  }

  /** True until the first claim, if the log has begun with commands. */
  get isDue(): boolean {
    return this.#old !== undefined && this.#host.state.term === 0;
  }

  /** True while the folder ends with a command, and is not known to have the state of the cluster. */
  get isUnverified(): boolean {
    const { state, store, log } = this.#host;
    if (this.#isVerified || state.upgrade === undefined || log.head === 0) return false;
    if (store?.isPlaceholder === false) return store.oldIndex !== undefined;
    return log.lineage === state.lineage && log.head < state.upgrade.head;
  }

  async load(): Promise<void> {
    const { log } = this.#host;
    const stored = (await log.files.agreement.read()) as Agreement | undefined;
    if (stored?.lineage === log.lineage) this.#agreement = stored;
  }

  add({ index, term, data }: Entry): void {
    (this.#old ??= { snapshot: undefined, entries: [] }).entries.push({ index, term, data: new Uint8Array(data) });
    this.#isApplied = false;
  }

  /** Returns false unless the snapshot is from before the first claim. */
  restore(bytes: Uint8Array): boolean {
    const kept = bytes[0] === AVRO_START ? undefined : decodeMessage<Partial<Kept>>(new ByteReader(bytes).counted());
    if (kept !== undefined && kept.message.old === undefined) return false;
    if (this.#host.state.term > 0) return true;
    const [snapshot = bytes, ...all] = kept?.strings ?? [];
    const entries = kept?.message.old!.map(([index, term], i) => ({ index, term, data: all[i]! })) ?? [];
    this.#old = { snapshot: snapshot.length > 0 ? snapshot : undefined, entries };
    this.#isApplied = false;
    return true;
  }

  snapshot(): FsmSnapshot {
    const { snapshot = new Uint8Array(), entries } = this.#old!;
    const { entry, isRecovered } = this.#host.state;
    if (isRecovered === true) throw refused('the recovery of the cluster has not ended');
    const header: Kept = { old: entries.map(({ index, term }) => [index, term]) };
    const bytes = counted(encodeMessage(header, [snapshot, ...entries.map(({ data }) => data)]));
    return { index: entry, term: entries.at(-1)?.term ?? 0, persist: () => asChunks(bytes), release: () => undefined };
  }

  report(): OldMember | undefined {
    const host = this.#host;
    if (host.state.term > 0) return undefined;
    const { stateId, divergedAt, findings } = this.#agreement ?? {};
    const diverged = findings?.diverged.map((one) => one.stateId) ?? [];
    return {
      hasHistory: host.settings.hasFolder && this.#hasHistory,
      stateId,
      diverged: divergedAt === undefined ? diverged : [...diverged, stateId!],
      hasDispute: (findings?.disputes.length ?? 0) > 0,
      chosen: environmentVariable(CHOICE),
    };
  }

  /** The leader's part before its claim. Resolves with undefined once its folder has all old entries. */
  async prepare(members: readonly Candidate[], hasWaited: boolean): Promise<Obstacle | undefined> {
    const host = this.#host;
    const obstacle = obstacleFor(host.consensus.id, members, hasWaited);
    if (obstacle !== undefined) return obstacle;
    try {
      await this.#applyOld();
      return undefined;
    } catch (error) {
      const problem = `the leader cannot apply the entries of memoir 0.13: ${messageOf(error)}`;
      if (problem !== this.#reported) host.report(error);
      this.#reported = problem;
      const others = members.filter(({ id, isVoter, canLead }) => id !== host.consensus.id && isVoter && canLead);
      return { problem, successors: others.map(({ id }) => id), isFinal: true };
    }
  }

  async boundary(): Promise<Boundary> {
    const { parts } = this.#host.openStore();
    const { sequences } = parts.metadata;
    const last = deletedOffsetIn(sequences);
    return {
      head: parts.log.head,
      hash: await hashOfState(parts),
      deleted: last > 0 ? { index: deletedBeforeIn(sequences), offset: last + 1 } : undefined,
      positions: textOfRecords(oldPositions(parts).map(unownedRecord)),
    };
  }

  /**
   * A member's part after the claim. It makes one attempt, and resolves with true if it has made it now.
   *
   * @param isOnItsOwn true if the history cannot be copied, so that even an empty folder has to apply the entries
   */
  async catchUp(isOnItsOwn: boolean): Promise<boolean> {
    const { state, store, log } = this.#host;
    if (state.upgrade === undefined || store?.isPlaceholder !== false || this.#hasTried) return false;
    if (log.head > 0 && !this.isUnverified) return false;
    if (!this.#hasHistory && !(isOnItsOwn && this.#old !== undefined)) return false;
    this.#hasTried = true;
    // After a failure, the rows differ from the leader's.
    if (this.#old !== undefined) await this.#applyOld().catch(() => undefined);
    const isAtBoundary = log.lineage === state.lineage && log.head === state.upgrade.head;
    const isSound = this.#agreement?.divergedAt === undefined || this.#host.isLeader;
    if (isAtBoundary && isSound && (await hashOfState(store.parts)) === state.upgrade.hash) await this.onVerified();
    return true;
  }

  /** Call it when the folder has the state of the cluster. */
  async onVerified(): Promise<void> {
    const { state, log, store } = this.#host;
    if (state.upgrade === undefined || this.#isVerified) return;
    this.#isVerified = true;
    this.#old = this.#agreement = undefined;
    await log.files.agreement.remove();
    const erased = store === undefined ? 0 : erasedBeforeIn(store.parts.metadata.sequences);
    if (erased > 0) await log.files.erasure.markFinished(erased);
  }

  get #hasHistory(): boolean {
    return this.#host.log.head > 0 && !isBehindSnapshot(this.#host, this.#old?.snapshot);
  }

  async #applyOld(): Promise<void> {
    const host = this.#host;
    if (this.#isApplied) return;
    await this.#finishErasure();
    const old = this.#old!;
    using replay = new Replay(host, old);
    try {
      await replay.run();
      this.#isApplied = true;
    } finally {
      // A node without a folder keeps its progress for the start with the next release.
      if (replay.rest !== old && !host.settings.hasFolder) {
        this.#old = { snapshot: replay.rest.snapshot, entries: [...replay.rest.entries] };
        await host.consensus.compact(0);
      }
    }
  }

  /** The snapshot may be that of an erasure, whose history this member has prepared. */
  async #finishErasure(): Promise<void> {
    const host = this.#host;
    const { snapshot } = this.#old!;
    if (!isBehindSnapshot(host, snapshot)) return;
    const { lineage, sequences } = summarizeSnapshot(snapshot!, codecsOf(host.settings));
    const { erasure } = host.log.files;
    if (erasedBeforeIn(sequences) > 0) await erasure.markStarted(erasedBeforeIn(sequences));
    const prepared = await erasure.findPrepared(lineage);
    if (prepared !== undefined) await host.folder.swap(prepared);
  }
}
