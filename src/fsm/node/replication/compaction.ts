import { REPORT_MS } from '../leader/member-reports.js';
import type { NodeState } from '../node-state.js';
import { wasNotRun } from '../refusals.js';
import { sleep } from '../runtime.js';
import type { FolderFollower } from './folder-follower.js';
import type { ReplicatedState } from './replicated-state.js';

type CompactionHost = Pick<
  NodeState,
  | 'askAgain'
  | 'changed'
  | 'closed'
  | 'consensus'
  | 'isClosed'
  | 'isRunning'
  | 'log'
  | 'openStore'
  | 'report'
  | 'runtime'
  | 'state'
  | 'store'
> & {
  readonly folder: Pick<FolderFollower, 'isCurrent' | 'isOfOtherLineage' | 'isStoreBehind'>;
  readonly reporter: { readonly mayHaveCopies: boolean };
};

/** The pause after a failure, in ms. */
const RETRY_MS = 5000;

/** Removes old data from the files of a member: replaced histories, erased values and deleted history. */
export class Compaction {
  /** The indexes up to which that is done. A start does it again, since the last process may not have finished. */
  erasedBefore = 0;
  deletedBefore = 0;
  readonly #host: CompactionHost;
  /** The entries up to this one are to be deleted, and those up to the other are. */
  #obsolete = 0;
  #compacted = 0;
  /** The version of the folder in which the history was deleted. */
  #version = 0;
  /** The newest deletion that the folder has done, although the consensus library may still have the data. */
  #inFolder = { index: 0, version: 0 };

  constructor(host: CompactionHost) {
    this.#host = host;
  }

  /** True while a snapshot would copy deleted batches. It would follow the deletion's entry, and so would stay. */
  get isDeleting(): boolean {
    const { state, store, log } = this.#host;
    const done = this.#inFolder.version === log.version ? this.#inFolder.index : 0;
    return store?.canSaveSnapshot === true && (state.deleted?.index ?? 0) > done;
  }

  /** Call it when the entries up to one no longer lead to the history, so that a snapshot has to replace them. */
  dropUpTo(entry: number): void {
    this.#obsolete = Math.max(this.#obsolete, entry);
  }

  async run(): Promise<void> {
    const host = this.#host;
    let hasFailed = false;
    while (!host.isClosed) {
      try {
        if (this.#isDue) await this.#compact();
        else await host.changed.next(host.closed);
        hasFailed = false;
      } catch (error) {
        // A snapshot fails if the history is replaced meanwhile, and a library can report that with any error.
        const isRoutine = wasNotRun(error) || !hasFailed;
        hasFailed = true;
        if (!isRoutine) host.report(error);
        await sleep(host.runtime, isRoutine ? REPORT_MS : RETRY_MS, host.closed);
      }
    }
  }

  get #isDue(): boolean {
    const { state, folder, reporter, isRunning, log } = this.#host;
    if (!isRunning || state.term === 0 || !folder.isCurrent) return false;
    if (folder.isOfOtherLineage || folder.isStoreBehind) return false;
    // A copied history may come from a leader that had yet to delete it.
    if (log.version !== this.#version) this.deletedBefore = 0;
    this.#version = log.version;
    const { erased, upgrade } = state;
    // Later programs cannot apply the old entries. The snapshot must have the batch that records the indexes.
    if (upgrade !== undefined && state.head > upgrade.head) this.dropUpTo(upgrade.entry);
    const hasRemoval = (erased?.index ?? 0) > this.erasedBefore || this.#deletion !== undefined;
    // The subfolders of an erasure or a restore have the old data, too.
    return this.#obsolete > this.#compacted || (hasRemoval && !reporter.mayHaveCopies);
  }

  /** The deletion that this node has yet to do. It needs a snapshot, so it may wait for another release. */
  get #deletion(): ReplicatedState['deleted'] {
    const { state, store } = this.#host;
    const isDue = (state.deleted?.index ?? 0) > this.deletedBefore;
    return isDue && store?.canSaveSnapshot === true ? state.deleted : undefined;
  }

  async #compact(): Promise<void> {
    const host = this.#host;
    const { erased } = host.state;
    const deleted = this.#deletion;
    const hasCopies = host.reporter.mayHaveCopies;
    const { version } = host.log;
    if (deleted !== undefined) {
      await host.openStore().deleteHistory(deleted);
      this.#inFolder = { index: deleted.index, version };
    }
    if (erased !== undefined) await host.log.files.erasure.markFinished(erased.index);
    const upTo = Math.max(this.#obsolete, erased?.entry ?? 0, deleted?.entry ?? 0);
    await host.consensus.compact(upTo);
    this.#compacted = upTo;
    if (hasCopies) return;
    this.erasedBefore = erased?.index ?? this.erasedBefore;
    this.deletedBefore = deleted?.index ?? this.deletedBefore;
    host.askAgain.notify();
  }
}
