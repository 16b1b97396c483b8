import { Subject } from 'rxjs';

import { MemoirError, type LogPlan } from '../../core/facade.js';
import { COMPACT, internalsOf, summarizeSnapshot, type Keep } from '../../store/facade.js';
import { buildFsm } from '../create-fsm.js';
import type { FolderMachine, SnapshotBytes } from '../folder/folder-types.js';
import { newestSnapshot, openMachine, resetFolder, saveConverted } from '../folder/machine-folder.js';
import type { Hosting } from '../plan-machine.js';
import { readAll, type ReplicatedFsm } from '../replicated-fsm.js';
import type { Machines, RunningMachine } from './node-internals.js';
import type { NodeRelease, Releases } from './releases.js';

/** A machine in memory, with the definitions that it was made with. */
export interface LoadedMachine {
  readonly fsm: ReplicatedFsm;
  readonly release: NodeRelease;
  /** False if it runs the definitions as a machine without a node would. */
  readonly isActive: boolean;
}

export interface NodeMachine extends LoadedMachine, FolderMachine, RunningMachine {
  readonly release: NodeRelease;
}

export interface NodeMachinesParts {
  readonly releases: Releases;
  readonly folder: { readonly log: LogPlan; readonly retain?: Keep } | undefined;
  readonly hosting: (isActive: boolean) => Hosting;
}

/** Holds the machine of a node, in memory or on its folder, and replaces it. */
export class NodeMachines implements Machines {
  readonly replacements = new Subject<NodeMachine>();
  readonly #parts: NodeMachinesParts;
  #current!: NodeMachine;
  #retiring = new AbortController();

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

  get hasFolder(): boolean {
    return this.#parts.folder !== undefined;
  }

  async #open(): Promise<void> {
    const { releases, folder } = this.#parts;
    const bytes = folder && (await newestSnapshot(folder.log));
    const saved = bytes === undefined ? { number: 0, digests: {} } : summarizeSnapshot(bytes, releases.codecs).release;
    const definitions = { release: releases.find(saved, 'the folder'), isActive: saved.number > 0 };
    this.#use(
      definitions,
      folder === undefined ? inMemory(this.#build(definitions)) : await this.#openFolder(definitions),
    );
    const active = this.#current.fsm.setup.hosted.release;
    if (active.number === saved.number) return;
    try {
      // The process has ended after the batch of an activation, and before the converted snapshot was saved.
      if (!endsWithActivation(this.#current.fsm)) throw lostConversion(active.number);
      await this.replace(await this.convert(releases.find(active, 'the folder')), 'keep history');
    } catch (error) {
      await this.close().catch(() => undefined);
      throw error;
    }
  }

  /** Loads the present state under the definitions of a release. */
  async convert(release: NodeRelease, { isActive = true, lineage = this.#current.fsm.store.lineage } = {}) {
    return this.load({ release, isActive }, (await bytesOf(this.#current.fsm)).bytes, lineage);
  }

  /** Loads a snapshot into a new machine in memory, which the caller closes or passes to `replace`. */
  async load(definitions: Definitions, bytes: Uint8Array, lineage?: string): Promise<LoadedMachine> {
    const fsm = this.#build(definitions);
    try {
      await fsm.restoreAs(bytes, { lineage, codec: summarizeSnapshot(bytes, this.#parts.releases.codecs).codec });
      return { ...definitions, fsm };
    } catch (error) {
      fsm.close();
      throw error;
    }
  }

  /** @param history of the folder; it can be kept if the machine has the present state, converted */
  async replace(next: LoadedMachine, history: 'keep history' | 'drop history'): Promise<void> {
    const { folder } = this.#parts;
    if (folder === undefined) {
      await this.#retire();
      this.#use(next, inMemory(next.fsm));
    } else {
      const snapshot = await bytesOf(next.fsm).finally(() => next.fsm.close());
      await this.#retire();
      await (history === 'keep history' ? saveConverted : resetFolder)(folder.log, snapshot);
      this.#use(next, await this.#openFolder(next));
    }
    this.replacements.next(this.#current);
  }

  async close(): Promise<void> {
    await this.#retire().finally(() => this.replacements.complete());
  }

  #build({ release, isActive }: Definitions): ReplicatedFsm {
    return buildFsm(release.options, this.#parts.hosting(isActive));
  }

  #openFolder({ release, isActive }: Definitions): Promise<FolderMachine> {
    return openMachine(release.options, this.#parts.hosting(isActive), this.#parts.folder!);
  }

  #use({ release, isActive }: Definitions, machine: FolderMachine): void {
    this.#retiring = new AbortController();
    this.#current = {
      release,
      isActive,
      retired: this.#retiring.signal,
      fsm: machine.fsm,
      backlog: () => machine.backlog(),
      flush: () => machine.flush(),
      deleteHistory: (before, index) => machine.deleteHistory(before, index),
      close: () => machine.close(),
    };
  }

  async #retire(): Promise<void> {
    if (this.#retiring.signal.aborted) return;
    this.#retiring.abort();
    await this.#current.fsm.setup.effects?.close();
    await this.#current.close();
  }
}

type Definitions = Omit<LoadedMachine, 'fsm'>;

function inMemory(fsm: ReplicatedFsm): FolderMachine {
  return {
    fsm,
    backlog: () => undefined,
    flush: () => Promise.resolve(),
    deleteHistory: (before) => Promise.resolve(void internalsOf(fsm.store)[COMPACT]!(before)),
    close: () => Promise.resolve(fsm.close()),
  };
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
