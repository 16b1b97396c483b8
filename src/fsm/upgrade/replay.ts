// Applies the old entries that a node's folder lacks. Their batches and the resulting state are staged, so a crash
// changes nothing. No machine is needed, and so no particular release, if no entry makes a batch.

import {
  getOwn,
  json,
  lineageAfterCrash,
  MemoirError,
  platform,
  TimeSlice,
  type ByteCodec,
  type LogEntry,
} from '../../core/facade.js';
import {
  activeReleaseIn,
  deletedBeforeIn,
  deletionSequences,
  endOfLineage,
  recoverySequences,
  releaseSequences,
  sequencesToName,
  startEntries,
  summarizeSnapshot,
  type ActiveRelease,
  type InternalWrites,
  type Sequences,
  type NextHistory,
} from '../../store/facade.js';
import type { Entry } from '../types.js';
import type { NodeState } from '../node/node-state.js';
import type { NodeSettings } from '../node/node-settings.js';
import { REPLACE } from '../node/refusals.js';
import { openOldEntry, rejectedIn, type Activate, type OldEntry } from './old-entries.js';
import { OldMachine, type RecordedRelease } from './old-machine.js';
import { changedRows, listedIn } from './old-positions.js';

export type ReplayHost = Pick<NodeState, 'log' | 'openStore' | 'opened' | 'settings'> & {
  readonly folder: { swap(next: NextHistory): Promise<void> };
};

/** What the consensus library has delivered before the first claim. */
export interface OldLog {
  readonly snapshot: Uint8Array | undefined;
  readonly entries: readonly Entry[];
}

/** True if the folder lacks batches that only the snapshot has. */
export function isBehindSnapshot({ log, settings, opened }: ReplayHost, snapshot: Uint8Array | undefined): boolean {
  if (snapshot === undefined) return false;
  const { lineage, offset } = summarizeSnapshot(snapshot, codecsOf(settings));
  const covered =
    lineage === log.lineage ? log.head : endOfLineage(lineage, log.lineage, opened.parts.metadata.sequences);
  return offset > (covered ?? 0);
}

export function codecsOf({ plan, definitions }: NodeSettings): readonly ByteCodec[] {
  return [json, plan.codec, definitions.codec ?? json];
}

export class Replay implements Disposable {
  /** The entries that a failure has left, and the state before them, unless the folder has that. */
  rest: OldLog;
  readonly #host: ReplayHost;
  /** The snapshot that replaces the folder's history, if any. */
  readonly #start: Uint8Array | undefined;
  readonly #batches: LogEntry[] = [];
  #machine: OldMachine | undefined;
  /** The state so far. */
  #sequences: Sequences;
  #lineage: string;
  #head: number;
  readonly #index: number;

  constructor(host: ReplayHost, old: OldLog) {
    const { parts, oldIndex = 0 } = host.openStore();
    this.#host = host;
    this.rest = old;
    this.#start = isBehindSnapshot(host, old.snapshot) ? old.snapshot : undefined;
    const summary = this.#start && summarizeSnapshot(this.#start, codecsOf(host.settings));
    this.#sequences = summary?.sequences ?? parts.metadata.sequences;
    this.#lineage = summary?.lineage ?? parts.log.lineage;
    this.#head = summary?.offset ?? parts.log.head;
    this.#index = summary === undefined ? oldIndex : 0;
  }

  /** @throws (rejects) `SchemaIncompatible` at an entry of another release, after it has stored the earlier batches */
  async run(): Promise<void> {
    const given = this.rest.entries;
    const entries = given.map(openOldEntry);
    const rejected = rejectedIn(entries);
    const slice = new TimeSlice(platform);
    for (const [i, entry] of entries.entries()) {
      try {
        await this.#apply(entry, rejected.has(entry.index));
      } catch (error) {
        const isOfRelease = error instanceof MemoirError && error.reason === 'ReleaseDiffers';
        if (isOfRelease && this.#machine !== undefined)
          this.rest = { snapshot: await this.#store(), entries: given.slice(i) };
        throw error;
      }
      if (slice.isDue()) await slice.pause();
    }
    await this.#store();
  }

  [Symbol.dispose](): void {
    this.#machine?.[Symbol.dispose]();
  }

  async #apply(entry: OldEntry, isRejected: boolean): Promise<void> {
    const { index, control } = entry;
    const active = activeReleaseIn(this.#sequences);
    if (control?.kind === 'check') return this.#checkLineage(control.lineage);
    if (control?.kind === 'recover') return await this.#recover(entry, control.random, active);
    if (index <= this.#index || control?.kind === 'verdict' || !isInEffect(entry, active.number)) return;
    if (control?.kind === 'activate') return await this.#activate(entry, control, active);
    const machine = this.#machine ?? (await this.#convert(active, this.#lineage));
    const { parts } = machine;
    const record = (writes?: InternalWrites, at = 0): void =>
      this.#add(machine.record(entry, control!.kind, at, writes));
    switch (control?.kind) {
      case undefined:
        return this.#add(machine.run(entry, isRejected));
      case 'expire':
        return record(undefined, control.at);
      case 'environment':
        return record({ sequences: sequencesToName(control.name ?? undefined, this.#sequences, this.#head + 1) });
      case 'positions':
        return record(changedRows(parts, control));
      case 'delete-history': {
        const isNew = control.before > deletedBeforeIn(this.#sequences) && control.before < index;
        return record({ sequences: isNew ? deletionSequences(control.before, control.offset) : {} });
      }
    }
  }

  async #activate(entry: OldEntry, message: Activate, active: ActiveRelease): Promise<void> {
    const { release: number, digests, checksum, positions = {} } = message;
    const head = this.#head;
    if (message.offset !== head) return;
    const machine = await this.#convert({ number, digests }, message.lineage);
    const added = listedIn(digests).filter((name) => !listedIn(active.digests).includes(name));
    const starts = added.flatMap((name) => startEntries(name, head, getOwn(positions, name) as number | undefined));
    const sequences = {
      ...releaseSequences(active, { number, since: head === 0 ? 0 : entry.index, digests, checksum }),
      ...machine.builtSequences(),
      ...Object.fromEntries(starts),
    };
    this.#add(machine.record(entry, 'activate', message.at, { sequences }));
  }

  /** The folder may have the batch of the recovery, but not yet its lineage. */
  async #recover(entry: OldEntry, random: string, active: ActiveRelease): Promise<void> {
    const lineage = this.#lineage;
    const hasBatch = entry.index === this.#index && endOfLineage(lineage, lineage, this.#sequences) !== undefined;
    if (active.number === 0 || (entry.index <= this.#index && !hasBatch)) return;
    const machine = await this.#convert(active, lineageAfterCrash(lineage, random));
    if (!hasBatch)
      this.#add(machine.record(entry, 'recover', 0, { sequences: recoverySequences(lineage, this.#head + 1) }));
  }

  #checkLineage(lineage: string): void {
    if (lineage === this.#lineage || endOfLineage(lineage, this.#lineage, this.#sequences) !== undefined) return;
    throw new MemoirError('LineageChanged', `the folder of this node is of another cluster. ${REPLACE}`);
  }

  /** Loads the state so far into a new machine. */
  async #convert(release: RecordedRelease, lineage: string): Promise<OldMachine> {
    const { settings, log } = this.#host;
    const next = new OldMachine(settings, release, lineage);
    if (this.#head > 0) {
      const bytes = await (this.#machine?.toBytes() ?? this.#start ?? next.snapshotOf(settings.plan, log.folder));
      await next.load(bytes, summarizeSnapshot(bytes, codecsOf(settings)).codec, lineage);
    }
    this.#machine?.[Symbol.dispose]();
    this.#lineage = lineage;
    return (this.#machine = next);
  }

  #add(batch: LogEntry): void {
    this.#batches.push(batch);
    this.#head = batch.offset;
    this.#sequences = this.#machine!.parts.metadata.sequences;
  }

  /** Gives the folder what has been applied, and returns a snapshot of that. */
  async #store(): Promise<Uint8Array | undefined> {
    const { log, folder } = this.#host;
    const snapshot = await this.#machine?.toBytes();
    const snapshots = [this.#start, snapshot].filter((bytes) => bytes !== undefined);
    if (snapshots.length === 0) return undefined;
    const continues = this.#start === undefined && log.head > 0;
    const floor = continues ? undefined : this.#head + 1 - this.#batches.length;
    const staged = await log.runExclusive(() => log.files.stageHistory(this.#lineage, floor));
    for (const { body, schema } of this.#batches) await staged.append([body], schema);
    for (const bytes of snapshots) await staged.saveSnapshot(bytes);
    await folder.swap(staged);
    return snapshot;
  }
}

function isInEffect({ index, release, isInTerm }: OldEntry, active: number): boolean {
  if (release === undefined || release <= active) return release === undefined || (release === active && isInTerm);
  const message = `entry ${index} is of release ${release}, which the folder of this node has not reached. ${REPLACE}`;
  throw new MemoirError('EntryInvalid', message, { offset: index });
}
