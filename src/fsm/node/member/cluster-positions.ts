// The positions and leases of the cluster's subscriptions are one replicated value, which any node changes by
// compare-and-set. A listed name that the cluster has never had continues from the furthest local position of a member.
// Without one, `from: 'now'` starts where the name was first listed, however late or stale its first subscriber is.

import { equalPlain, MemoirError, SerialQueue, type Abort } from '../../../core/facade.js';
import {
  holdLimitOf,
  positionOf,
  type ConsumerPosition,
  type ConsumerRecords,
  type SharedNames,
} from '../../../store/facade.js';
import { REPORT_MS } from '../leader/member-reports.js';
import type { NodeState } from '../node-state.js';
import { NO_ANSWER, wasNotRun } from '../refusals.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import { encodeMessage, type HistoryEnd, type SetPositions } from '../replication/messages.js';
import { recordsIn, startRecord, startsIn, textOfRecords, unownedRecord } from '../replication/position-records.js';
import type { Positions } from '../replication/replicated-state.js';
import type { ConfirmedReads } from '../requests/reads.js';
import { insist, type RequestHost } from '../requests/requests.js';
import { Deadline, Wakeup } from '../runtime.js';

type PositionsHost = RequestHost &
  Pick<
    NodeState,
    | 'consensus'
    | 'log'
    | 'members'
    | 'openStore'
    | 'report'
    | 'runtime'
    | 'settings'
    | 'state'
    | 'store'
    | 'sync'
    | 'until'
  > & {
    readonly folder: Pick<FolderFollower, 'isCurrent' | 'isOfOtherLineage' | 'isStoreBehind'>;
    readonly reads: Pick<ConfirmedReads, 'catchUp'>;
    leading(): { readonly ended: Abort };
  };

/** How long an update waits for the cluster, in ms. It delays the closing of a node that is cut off. */
const UPDATE_MS = 2000;

const NOT_SAVED = 'the position was not saved';

export class ClusterPositions implements SharedNames {
  readonly names: readonly string[];
  readonly fromNow = new Set<string>();
  readonly #host: PositionsHost;
  readonly #proposals = new SerialQueue();
  /** Notified when a reader that waits for a name may get it. */
  readonly #freed: Wakeup;
  #mirrored: Positions | undefined;
  #hasWaited = false;

  constructor(host: PositionsHost) {
    this.#host = host;
    this.names = host.settings.subscriptions;
    this.#freed = new Wakeup(host.runtime);
  }

  get records(): ConsumerRecords {
    return recordsIn(this.#host.state.positions.text);
  }

  readonly tick = (ms: number, signal: Abort): Promise<void> => this.#freed.next(signal, ms);

  /** Failures for lack of a leader are routine, and the next update repeats the work. */
  readonly report = (error: unknown): void => {
    if (!wasNotRun(error) && !(error instanceof MemoirError && error.code === 'OutcomeUnknown'))
      this.#host.report(error);
  };

  readonly sync = (): Promise<void> => this.#host.sync();

  readonly update = async (change: (records: ConsumerRecords) => void): Promise<ConsumerRecords> => {
    await this.#whenReported();
    return await this.#change((records, starts) => {
      const { state, log } = this.#host;
      const unknown = this.names.filter((name) => !state.positions.known.includes(name));
      for (const name of unknown) this.#adopt(name, records);
      const missing = this.names.filter((name) => !records.has(name));
      change(records);
      for (const name of missing) {
        const created = records.get(name);
        if (created === undefined) continue;
        const start = starts.get(name);
        const isStartKept = start?.lineage === state.lineage && start.offset + 1 >= log.floor;
        // The reader may have begun while the folder was empty, or had an earlier lineage.
        const isInHistory = created.lineage === state.lineage && created.offset > 0;
        const now = Math.min(isStartKept ? start.offset : state.head, isInHistory ? created.offset : Infinity);
        if (this.fromNow.has(name)) records.set(name, { ...created, lineage: state.lineage, offset: now });
        else if (created.offset === 0) records.set(name, { ...created, lineage: state.lineage });
      }
    });
  };

  readonly forget = async (name: string): Promise<void> => {
    if (!this.records.has(name)) return;
    await this.#change((records) => {
      // Another node may still list the name, and deliver it.
      if (records.get(name)?.lease === undefined) records.delete(name);
    });
  };

  /** Records where the new names start. A leader calls it before its first write. */
  async addNames(): Promise<void> {
    const { records } = this;
    if (this.names.some((name) => !records.has(name))) await this.#change(() => undefined);
  }

  /** The stored form of the positions in a new history. @param positions those that are valid in its source */
  textAfter(end: HistoryEnd, positions: readonly ConsumerPosition[]): string {
    const moved = positions.map((one) => (one.status === 'invalid' ? one : { ...one, lineage: end.lineage }));
    const missing = this.names.filter((name) => !positions.some((one) => one.name === name));
    return textOfRecords([...moved.map(unownedRecord), ...missing.map((name) => startRecord(name, end))]);
  }

  async #change(change: (records: ConsumerRecords, starts: ConsumerRecords) => void): Promise<ConsumerRecords> {
    const host = this.#host;
    using deadline = new Deadline(host.runtime, { timeoutMs: UPDATE_MS });
    for (;;) {
      await host.reads.catchUp(deadline, NOT_SAVED);
      // A node that cannot read the data must let its leases expire.
      host.openStore();
      const { version: before, text } = host.state.positions;
      const records = recordsIn(text);
      const starts = startsIn(text);
      change(records, starts);
      for (const name of this.names) if (!starts.has(name)) starts.set(name, startRecord(name, host.state));
      for (const name of records.keys()) starts.delete(name);
      const positions = textOfRecords([...records.values(), ...starts.values()]);
      if (positions === text) return records;
      const request = { before, version: host.runtime.randomId(), positions };
      if (await insist(host, deadline, NOT_SAVED, 'positions', request)) return records;
    }
  }

  /** Before a name gets its first position, waits once for the members to report their local positions. */
  async #whenReported(): Promise<void> {
    const host = this.#host;
    const isDone = (): boolean =>
      this.names.every((name) => host.state.positions.known.includes(name)) ||
      (host.members.length > 0 && host.members.every(({ consumers }) => consumers !== undefined));
    if (this.#hasWaited || isDone()) return;
    using deadline = new Deadline(host.runtime, { timeoutMs: UPDATE_MS });
    await host.reads.catchUp(deadline, NOT_SAVED);
    using patience = new Deadline(host.runtime, { timeoutMs: 4 * REPORT_MS });
    await host.until(isDone, patience);
    this.#hasWaited = true;
  }

  /** The leader's part of `update`. Resolves with false if another update has come first. */
  propose(request: Omit<SetPositions, 'kind'>): Promise<boolean> {
    const host = this.#host;
    const { ended } = host.leading();
    return this.#proposals.run(async () => {
      if (request.before !== host.state.positions.version) return false;
      const entry = await host.consensus.propose(encodeMessage({ ...request, kind: 'positions' }));
      if (!(await host.until(() => host.state.entry >= entry, ended)))
        throw new MemoirError('OutcomeUnknown', NO_ANSWER);
      return host.state.positions.version === request.version;
    });
  }

  /** Call it when the state or the folder has changed. */
  mirror(): void {
    const { state, store, folder } = this.#host;
    const { positions } = state;
    if (positions === this.#mirrored || !folder.isCurrent || folder.isOfOtherLineage || this.names.length === 0) return;
    // A position after the head of the store would be marked as invalid.
    if (folder.isStoreBehind) return;
    const isFirst = this.#mirrored === undefined;
    const before = recordsIn(this.#mirrored?.text ?? '');
    const { records } = this;
    this.#mirrored = positions;
    // Most changes only renew a lease, and need not be written to the folder.
    if (isFirst || !equalPlain(Array.from(before.values(), positionOf), Array.from(records.values(), positionOf)))
      store?.consumers.mirror(records, positions.known);
    const ownerOf = (all: ConsumerRecords, name: string): string | undefined => all.get(name)?.lease?.id;
    if (this.names.some((name) => ownerOf(before, name) !== ownerOf(records, name))) this.#freed.notify();
  }

  /** The offsets of this node's own subscriptions, except those that can no longer resume. */
  localOffsets(): Readonly<Record<string, number>> {
    const { store, state } = this.#host;
    const isShared = (name: string): boolean => this.names.includes(name) && state.positions.known.includes(name);
    return this.#offsetsOf(store?.consumers.local.list().filter(({ name }) => !isShared(name)) ?? []);
  }

  /** The same for the cluster's subscriptions. One that has no position yet may ask for all batches. */
  clusterOffsets(): Readonly<Record<string, number>> {
    const { records } = this;
    const unused = this.names.filter((name) => !records.has(name)).map((name) => [name, this.#host.log.floor - 1]);
    const listed = [...records.values()].filter(({ name }) => this.names.includes(name));
    return { ...(Object.fromEntries(unused) as Record<string, number>), ...this.#offsetsOf(listed) };
  }

  #offsetsOf(positions: readonly ConsumerPosition[]): Readonly<Record<string, number>> {
    const { floor, lineage } = this.#host.log;
    const valid = positions.filter(
      (one) => one.status !== 'invalid' && one.lineage === lineage && one.offset + 1 >= floor,
    );
    return Object.fromEntries(valid.map(({ name, offset }) => [name, offset]));
  }

  #adopt(name: string, records: ConsumerRecords): void {
    const { members, state, store } = this.#host;
    const all = [this.localOffsets(), ...members.map(({ consumers = {} }) => consumers)];
    const offsets = all.flatMap((one) => (Object.hasOwn(one, name) ? one[name]! : []));
    if (offsets.length === 0) return;
    const start = { name, lineage: state.lineage, offset: Math.max(...offsets), ...holdLimitOf(store!.parts) };
    records.set(name, unownedRecord(start));
  }
}
