import { MemoirError, SerialQueue } from '../../core/facade.js';
import { DELETED_BEFORE, DELETED_OFFSET, summarizeSnapshot } from '../../store/facade.js';
import { GROUP_MAX, readAll } from '../replicated-fsm.js';
import type { Answer, Entry, FsmSnapshot } from '../types.js';
import { applyActivation } from './activation.js';
import {
  decodeEnvelope,
  fromJson,
  isJson,
  type Activate,
  type Check,
  type Control,
  type Envelope,
} from './envelope.js';
import type { NodeMachines } from './node-machines.js';
import { REPLACE, type NodeState } from './node-state.js';
import { divergedError } from './outcome-digests.js';
import type { Proposals } from './proposals.js';
import type { Releases } from './releases.js';
import { sleep, type Runtime } from './runtime.js';

export interface LogApplierParts {
  readonly machines: NodeMachines;
  readonly releases: Releases;
  readonly proposals: Proposals;
  readonly state: NodeState;
  readonly runtime: Runtime;
}

interface Activation {
  readonly id: number | undefined;
  readonly message: Activate;
}

/** The pause before an entry is applied again that open views have held up, in ms. */
const HISTORY_FULL_MS = 100;

/** Applies the entries and snapshots of the replicated log to the machine of a node, one call at a time. */
export class LogApplier {
  readonly #parts: LogApplierParts;
  readonly #queue = new SerialQueue();
  #isHeldUp = false;
  /** Resolves when the snapshot that is being encoded is complete. */
  #saving: Promise<void> | undefined;

  constructor(parts: LogApplierParts) {
    this.#parts = parts;
  }

  apply(entries: readonly Entry[]): Promise<void> {
    const { state, machines } = this.#parts;
    return this.#queue.run(async () => {
      const cursor = { entries, next: 0 };
      while (cursor.next < entries.length && state.halted === undefined && !state.isClosed) {
        try {
          const activation = this.#applyGroup(cursor);
          if (activation !== undefined) await this.#activate(entries[cursor.next++]!, activation);
          this.#isHeldUp = false;
        } catch (error) {
          await this.#onFailure(error);
        }
        if (machines.current.isActive) state.freshness.onApplied(machines.current.fsm.appliedIndex);
        state.changed.notify();
        const { current } = machines;
        const backlog = current.backlog() ?? (this.#saving && current.fsm.setup.hosted.stallFor(this.#saving));
        if (backlog !== undefined) await backlog;
      }
    });
  }

  /** Applies entries, up to an activation, which it returns. */
  #applyGroup(cursor: { readonly entries: readonly Entry[]; next: number }): Activation | undefined {
    const { fsm } = this.#parts.machines.current;
    const end = Math.min(cursor.next + GROUP_MAX, cursor.entries.length);
    let activation: Activation | undefined;
    fsm.together(() => {
      for (; cursor.next < end; cursor.next++) {
        const entry = cursor.entries[cursor.next]!;
        const opened = this.#open(entry);
        if (opened === undefined) continue;
        const { id, content } = opened;
        if (content instanceof Uint8Array)
          this.#answer(id, fsm.apply({ index: entry.index, term: entry.term, data: content }));
        else if (content.kind !== 'activate') this.#applyControl(entry, id, content);
        else {
          activation = { id, message: content };
          break;
        }
      }
    });
    return activation;
  }

  /** The command or control message of an entry; undefined if the entry is to have no effect. */
  #open(entry: Entry): { readonly id: number | undefined; readonly content: Uint8Array | Control } | undefined {
    const { machines, proposals, state } = this.#parts;
    const { fsm } = machines.current;
    if (entry.term > state.term) proposals.onTerm(entry.term);
    const isRepeated = entry.index <= fsm.appliedIndex;
    const envelope = decodeEnvelope(entry.data);
    if (envelope === undefined) return isRepeated ? undefined : { id: undefined, content: entry.data };
    const { id, payload } = envelope;
    const control = isJson(payload) ? (fromJson(payload) as Control) : undefined;
    // A folder can be ahead of what is delivered, but not have an entry that this process has just proposed.
    if (isRepeated && proposals.has(id)) throw foreignFolder(entry);
    if (control?.kind === 'check' && control.lineage !== fsm.store.lineage) throw foreignFolder(entry);
    if (!isRepeated && this.#isInEffect(entry, envelope)) return { id, content: control ?? payload };
    proposals.onVoid(id);
    return undefined;
  }

  #isInEffect({ index, term }: Entry, envelope: Envelope): boolean {
    const { number } = this.#parts.machines.current.fsm.setup.hosted.release;
    if (envelope.release <= number) return envelope.release === number && envelope.term === term;
    const problem = `entry ${index} is of release ${envelope.release}, which this node could not activate`;
    throw new MemoirError('EntryInvalid', `${problem}. ${REPLACE}`, { offset: index });
  }

  #applyControl({ index, term }: Entry, id: number | undefined, control: Exclude<Control, Activate>): void {
    const { fsm } = this.#parts.machines.current;
    const meta = { command: `memoir.${control.kind}`, index, outcome: 'accepted', term } as const;
    const accept = (offset: number): void => this.#answer(id, { status: 'accepted', index, offset, value: undefined });
    switch (control.kind) {
      case 'check':
        return this.#compare(id, control);
      case 'expire':
        return accept(fsm.record(meta, control.at));
      case 'environment':
        return accept(fsm.record(meta, 0, fsm.setup.hosted.environmentSequences(control.name ?? undefined)));
      case 'delete-history': {
        const { before, offset } = control;
        // After a restore, the index may not be applied.
        const isNew = before > fsm.setup.hosted.deletedBefore && before <= fsm.appliedIndex;
        return accept(fsm.record(meta, 0, isNew ? { [DELETED_BEFORE]: before, [DELETED_OFFSET]: offset } : {}));
      }
      default:
        throw new MemoirError('EntryInvalid', `entry ${index} needs a newer version of memoir`, { offset: index });
    }
  }

  #answer(id: number | undefined, answer: Answer<unknown>): void {
    const { machines, proposals, state } = this.#parts;
    const { fsm, isActive } = machines.current;
    if (isActive) state.digests.add(answer, fsm.setup.hosted);
    proposals.onApplied(id, answer);
  }

  #compare(id: number | undefined, check: Check): void {
    const { proposals, state } = this.#parts;
    state.obsolete = Math.max(state.obsolete, check.obsolete);
    if (state.digests.compare(check)) state.report(divergedError('this node', state.digests.divergedAt!));
    proposals.onApplied(id, undefined);
  }

  async #activate(entry: Entry, { id, message }: Activation): Promise<void> {
    const { state, machines, proposals } = this.#parts;
    const { head } = machines.current.fsm.store;
    if (message.offset !== head) return proposals.onApplied(id, undefined);
    const answer = await this.#replacing(() => applyActivation(this.#parts, entry, message));
    state.wantsSnapshot ||= head > 0;
    this.#answer(id, answer);
  }

  async #onFailure(error: unknown): Promise<void> {
    const { state, proposals, runtime } = this.#parts;
    if (!(error instanceof MemoirError && error.code === 'HistoryFull' && !state.isReplacing)) {
      state.halt(error);
      return proposals.giveUp('this node has halted');
    }
    if (!this.#isHeldUp) state.report(error);
    this.#isHeldUp = true;
    await sleep(runtime, HISTORY_FULL_MS, undefined);
  }

  /** After a failure, the state stays marked as being replaced. */
  async #replacing<A>(work: () => Promise<A>): Promise<A> {
    const { state } = this.#parts;
    state.isReplacing = true;
    const result = await work();
    state.isReplacing = false;
    // No node applies entries during an activation, and a snapshot is what the leader has.
    if (state.freshness.hasStarted) state.freshness.confirm();
    return result;
  }

  snapshot(): Promise<FsmSnapshot> {
    return this.#queue.run(() => {
      this.#parts.state.checkRunning();
      const machine = this.#parts.machines.current;
      const snapshot = machine.fsm.snapshot();
      return Promise.resolve({ ...snapshot, persist: () => this.#persist(snapshot, machine) });
    });
  }

  async *#persist(
    snapshot: FsmSnapshot,
    machine: NodeMachines['current'],
  ): AsyncGenerator<Uint8Array, void, undefined> {
    let end!: () => void;
    this.#saving = new Promise((resolve) => (end = resolve));
    try {
      yield* snapshot.persist();
    } finally {
      this.#saving = undefined;
      end();
    }
    // Otherwise a crash could leave the folder behind the compacted log, and its history would have a gap.
    await machine.flush();
  }

  restore(source: Uint8Array | AsyncIterable<Uint8Array>): Promise<void> {
    const { state, proposals } = this.#parts;
    return this.#queue.run(async () => {
      const bytes = source instanceof Uint8Array ? source : await readAll(source);
      try {
        await this.#install(bytes);
      } catch (error) {
        state.halt(error);
        proposals.giveUp('this node has halted');
        throw error;
      } finally {
        state.changed.notify();
      }
    });
  }

  async #install(bytes: Uint8Array): Promise<void> {
    const { machines, releases, proposals, state } = this.#parts;
    if (state.isClosed) return state.checkRunning();
    const { lineage, offset, release: active } = summarizeSnapshot(bytes, releases.codecs);
    const { fsm, retired, ...present } = machines.current;
    const { head } = fsm.store;
    // A halted node has dropped entries, and gets only those after the snapshot.
    if (lineage === fsm.store.lineage && offset <= head && state.halted === undefined) return;
    const wanted = { release: releases.find(active, 'the snapshot'), isActive: active.number > 0 };
    await this.#replacing(async () => {
      if (wanted.release === present.release && wanted.isActive === present.isActive && !retired.aborted)
        await fsm.restore(bytes);
      else await machines.replace(await machines.load(wanted, bytes), 'drop history');
    });
    proposals.giveUp('this node has got a snapshot in place of entries');
    state.digests.reset();
    state.deletedBefore = 0;
    state.halted = undefined;
    if (machines.hasFolder) state.report(historyBegins(machines.current.fsm.appliedIndex, head));
  }

  whenIdle(): Promise<void> {
    return this.#queue.whenIdle();
  }
}

function foreignFolder({ index }: Entry): MemoirError {
  const problem = `entry ${index} shows that this node's state is of another cluster, or of an interrupted restore`;
  const advice = 'To start a cluster from the data of a folder, pass it to node.restore() of the new leader';
  return new MemoirError('LineageChanged', `${problem}. ${REPLACE}. ${advice}`, { offset: index });
}

function historyBegins(index: number, head: number): MemoirError {
  const lost = head === 0 ? '' : ', and has deleted its earlier history';
  const message = `this node has installed a snapshot${lost}: its history begins at index ${index}`;
  return new MemoirError('OffsetCompacted', message, { reason: 'HistoryIncomplete', isWarning: true, floor: index });
}
