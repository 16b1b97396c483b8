import { Subject } from 'rxjs';

import { MemoirError, type LogPlan } from '../../../core/facade.js';
import {
  COMPACT,
  internalsOf,
  nodeFolderOf,
  nodeReleaseOf,
  summarizeSnapshot,
  type Keep,
  type NodeStoreOptions,
  type SnapshotSummary,
  type StagedHistory,
} from '../../../store/facade.js';
import { buildFsm } from '../../create-fsm.js';
import type { FolderMachine, SnapshotBytes } from '../../folder/folder-types.js';
import {
  headOfFolder,
  newestSchema,
  newestSnapshot,
  openMachine,
  resetFolder,
  saveConverted,
} from '../../folder/machine-folder.js';
import type { Hosting } from '../../plan-machine.js';
import { readAll, type ReplicatedFsm } from '../../replicated-fsm.js';
import type { Machines, RunningMachine } from '../node-internals.js';
import type { NodeRelease, Releases } from '../releases/releases.js';
import { hasSameStore, hasSameStoreDigests } from '../releases/same-store.js';

/** A machine in memory, with the definitions that it was made with. */
export interface LoadedMachine {
  readonly fsm: ReplicatedFsm;
  readonly release: NodeRelease;
  /** False before the first activation, while the machine behaves like one from `createFsm`. */
  readonly isActive: boolean;
}

export interface NodeMachine extends LoadedMachine, FolderMachine, RunningMachine {
  readonly release: NodeRelease;
  /** Aborted just before its store is closed. The store can outlive the machine, if the next release reuses it. */
  readonly closing: AbortSignal;
}

export interface NodeMachinesParts {
  readonly releases: Releases;
  readonly folder: { readonly log: LogPlan; readonly retain?: Keep } | undefined;
  readonly hosting: (isActive: boolean) => Hosting;
}

const NO_RELEASE = { number: 0, digests: {} };

/** Holds the machine of a node, in memory or on its folder, and replaces it. */
export class NodeMachines implements Machines {
  /** Emits each machine with a new store once it is `current`, before it applies entries. */
  readonly replacements = new Subject<NodeMachine>();
  readonly #parts: NodeMachinesParts;
  #current!: NodeMachine;
  #retiring = new AbortController();
  #closing = new AbortController();

  private constructor(parts: NodeMachinesParts) {
    this.#parts = parts;
  }

  /** @throws (rejects) `SchemaIncompatible` if the folder has a release that the program lacks */
  static async open(parts: NodeMachinesParts): Promise<NodeMachines> {
    const machines = new NodeMachines(parts);
    await machines.#open();
    return machines;
  }

  get current(): NodeMachine {
    return this.#current;
  }

  async #open(): Promise<void> {
    const { releases, folder } = this.#parts;
    if (folder === undefined) {
      const definitions = { release: releases.find(NO_RELEASE, 'the node'), isActive: false };
      return this.#use(definitions, inMemory(this.#build(definitions)));
    }
    await nodeFolderOf(folder.log).finishHistory();
    const summary = await this.#newestSummary(folder.log);
    if (summary?.offset === 0) await this.#undoFirstActivation(folder.log, summary.lineage);
    const saved = summary?.release ?? NO_RELEASE;
    const other = summary && otherReleaseOf(releases, summary, nodeReleaseOf(await newestSchema(folder.log)));
    const definitions = { release: other ?? releases.find(saved, 'the folder'), isActive: saved.number > 0 };
    const machine = await this.#openFolder(definitions, { sequences: summary?.sequences });
    const active = machine.fsm.setup.hosted.release;
    try {
      const isOpened = active.number === (other ?? saved).number;
      if (!isOpened) await machine.folder!.stopSnapshots();
      const release = releases.find(active, 'the folder');
      if (isOpened && other !== undefined) await machine.folder!.saveSnapshot();
      if (isOpened) await deleteRecordedHistory(machine);
      this.#use(definitions, machine);
      if (isOpened) return;
      // The process has ended after the batch of an activation, and before the converted snapshot was saved.
      if (!endsWithActivation(machine.fsm)) throw lostConversion(active.number);
      await this.replace(await this.convert(release), 'keep history');
    } catch (error) {
      await machine.close().catch(() => undefined);
      throw error;
    }
  }

  /**
   * Empties a folder whose first activation is unfinished, since it does not say which of two releases has written it.
   * It has at most the batch of that activation, whose entry the node then applies again.
   */
  async #undoFirstActivation(log: LogPlan, lineage: string): Promise<void> {
    const { previous } = this.#parts.releases;
    if (previous === undefined || (await headOfFolder(log)) > 1) return;
    using empty = buildFsm({ ...previous.options, lineage }, this.#parts.hosting(false));
    await resetFolder(log, await bytesOf(empty));
  }

  async #newestSummary(log: LogPlan): Promise<SnapshotSummary | undefined> {
    const bytes = await newestSnapshot(log);
    return bytes && summarizeSnapshot(bytes, this.#parts.releases.codecs);
  }

  /** Commits the history of another node, and continues with the state that it ends with. */
  async adopt(history: Pick<StagedHistory, 'commit'>): Promise<void> {
    await history.commit();
    await this.#retire();
    await this.#open();
    this.replacements.next(this.#current);
  }

  /** True if a release can be activated without converting the state. */
  canContinueAs({ options }: NodeRelease): boolean {
    const { fsm, release, isActive } = this.#current;
    return isActive && hasSameStore(release.options, options) && fsm.setup.hosted.isAsActivated;
  }

  /** Gives the open machine the commands of another release. */
  continueAs(release: NodeRelease): void {
    this.#retiring.abort();
    this.#retiring = new AbortController();
    this.#current.fsm.continueAs(release.encoder, release.commands);
    this.#current = { ...this.#current, release, retired: this.#retiring.signal };
  }

  /** Loads the current state under the definitions of a release. */
  async convert(release: NodeRelease, { isActive = true, lineage = this.#current.fsm.store.lineage } = {}) {
    return this.load({ release, isActive }, (await bytesOf(this.#current.fsm)).bytes, lineage, { isOwn: true });
  }

  /** Loads a snapshot into a new machine in memory, which the caller closes or passes to `replace`. */
  async load(
    definitions: Definitions,
    bytes: Uint8Array,
    lineage?: string,
    { isOwn = false } = {},
  ): Promise<LoadedMachine> {
    const fsm = this.#build(definitions);
    try {
      await fsm.restoreAs(bytes, {
        lineage,
        isOwn,
        codec: summarizeSnapshot(bytes, this.#parts.releases.codecs).codec,
      });
      return { ...definitions, fsm };
    } catch (error) {
      fsm.close();
      throw error;
    }
  }

  /** @param history the folder can keep its history only if `next` is a conversion of the current state */
  async replace(next: LoadedMachine, history: 'keep history' | 'drop history'): Promise<void> {
    const { folder } = this.#parts;
    if (folder === undefined) {
      await this.#retire();
      this.#use(next, inMemory(next.fsm));
    } else {
      const snapshot = await bytesOf(next.fsm).finally(() => next.fsm.close());
      await this.#retire();
      await (history === 'keep history' ? saveConverted : resetFolder)(folder.log, snapshot);
      const { hosted } = next.fsm.setup;
      this.#use(next, await this.#openFolder(next, { sequences: hosted.settings, tables: hosted.takeTables() }));
    }
    this.replacements.next(this.#current);
  }

  async close(): Promise<void> {
    await this.#retire().finally(() => this.replacements.complete());
  }

  #build({ release, isActive }: Definitions): ReplicatedFsm {
    return buildFsm(release.options, this.#parts.hosting(isActive));
  }

  #openFolder(
    { release, isActive }: Definitions,
    known: Pick<NodeStoreOptions, 'sequences' | 'tables'>,
  ): Promise<FolderMachine> {
    return openMachine(release.options, this.#parts.hosting(isActive), { ...this.#parts.folder!, ...known });
  }

  #use({ release, isActive }: Definitions, machine: FolderMachine): void {
    this.#retiring = new AbortController();
    this.#closing = new AbortController();
    this.#current = { ...machine, release, isActive, retired: this.#retiring.signal, closing: this.#closing.signal };
  }

  async #retire(): Promise<void> {
    if (this.#retiring.signal.aborted) return;
    this.#retiring.abort();
    this.#closing.abort();
    await this.#current.fsm.setup.effects?.close();
    await this.#current.close();
  }
}

type Definitions = Omit<LoadedMachine, 'fsm'>;

/**
 * The release to open a folder with, if that is not the one that its newest snapshot names as active.
 *
 * @param logWriter the release in the newest schema of the log
 */
function otherReleaseOf(releases: Releases, snapshot: SnapshotSummary, logWriter = 0): NodeRelease | undefined {
  const { release: saved, writtenBy = saved.number } = snapshot;
  // Up to 0.10, the old store could save a snapshot after the batch of an activation. Its tables are not converted.
  if (writtenBy < saved.number && logWriter < saved.number) return releases.numbered(writtenBy, saved.digests);
  // A release with the same store definitions can be activated without reopening the store. If the process ended
  // before the next snapshot, only the newest schema in the log names that release.
  const next = logWriter > saved.number ? releases.numbered(logWriter, saved.digests) : undefined;
  const isSame = next && hasSameStoreDigests(saved.digests, releases.asRecorded(next, saved.digests).digests);
  return isSame === true ? releases.adoptRules(next, saved.digests) : undefined;
}

function inMemory(fsm: ReplicatedFsm): FolderMachine {
  return {
    fsm,
    folder: undefined,
    backlog: () => undefined,
    flush: () => Promise.resolve(),
    deleteHistory: (before) => Promise.resolve(void internalsOf(fsm.store)[COMPACT]!(before)),
    close: () => Promise.resolve(fsm.close()),
  };
}

/** Deletes the history that the state records as deleted. Idempotent. */
export async function deleteRecordedHistory(machine: FolderMachine): Promise<void> {
  const { deletedBefore } = machine.fsm.setup.hosted;
  if (deletedBefore > 0) await machine.deleteHistory(lastOffsetUpTo(machine.fsm, deletedBefore) + 1, deletedBefore);
}

/** The offset of the state at an index, or of the oldest state if the history begins later. */
export function lastOffsetUpTo(fsm: ReplicatedFsm, index: number): number {
  return fsm.findOffset(index) ?? fsm.store.retainedFrom - 1;
}

export async function bytesOf(fsm: ReplicatedFsm): Promise<SnapshotBytes> {
  const { lineage, head: offset } = fsm.store;
  const snapshot = fsm.snapshot();
  return { lineage, offset, bytes: await readAll(snapshot.persist()).finally(() => snapshot.release()) };
}

function endsWithActivation({ setup, store, appliedIndex }: ReplicatedFsm): boolean {
  return setup.hosted.release.since === appliedIndex || store.head === 1;
}

function lostConversion(release: number): MemoirError {
  const advice = 'Delete the folder: the node then gets the state from its cluster';
  return new MemoirError('Damaged', `the folder has batches of release ${release}, but no snapshot of it. ${advice}`);
}
