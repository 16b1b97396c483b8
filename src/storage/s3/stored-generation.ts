import { MemoirError } from '../../platform/errors.js';
import type { LogEntry, ReadableLog, ReadableSnapshotStore, WrittenSchema } from '../../log/byte-log.js';
import { isDamage } from '../file/node/node-snapshots.js';
import { RetentionRecord } from '../../log/retention/retention-record.js';
import {
  chainsOf,
  isEssential,
  type BackupState,
  type BatchRange,
  type Chain,
  type Generation,
} from './backup-state.js';
import { decodeRange } from './batch-ranges.js';
import { decodeJson, readBlob } from './blobs.js';
import { readBackup } from './head.js';
import type { ObjectStore } from './object-store.js';

export interface GenerationChoice {
  /** Default: the current one. */
  readonly generation?: number | undefined;
  /** True to leave out the snapshots that no restore needs. */
  readonly isMinimal?: boolean;
  /** True if the history that the source has deleted stays deleted. Otherwise a restore can undo a wrong deletion. */
  readonly keepsDeletions?: boolean;
}

/** Reads a generation of a backup as a log. */
export class StoredGeneration implements ReadableLog {
  readonly generation: Generation;
  readonly lineage: string;
  readonly erasure: number;
  readonly floor: number;
  readonly compactedBefore: number | undefined;
  readonly head: number;
  readonly releases: Chain['releases'];
  readonly shelf: ReadableSnapshotStore;
  readonly retention = new RetentionRecord(() => this.generation.retention);
  readonly #store: ObjectStore;
  readonly #chain: Chain;
  readonly #schemas = new Map<string, WrittenSchema>();
  #ranges: readonly BatchRange[];

  /** @throws `OptionInvalid` */
  constructor(store: ObjectStore, state: BackupState, choice: GenerationChoice = {}) {
    const { generation: number = state.current.number, isMinimal = false } = choice;
    const isChosen = (one: Generation): boolean => one.number === number;
    const chain = chainsOf(state).find(({ generations }) => generations.some(isChosen));
    if (chain === undefined)
      throw new MemoirError('OptionInvalid', `${store.url} has no generation ${number}: "memoir info" lists them`);
    this.#store = store;
    this.#chain = chain;
    this.#ranges = chain.ranges;
    this.generation = chain.generations.find(isChosen)!;
    this.lineage = this.generation.lineage;
    this.erasure = this.generation.erasure;
    this.releases = chain.releases;
    this.floor = chain.floor;
    this.compactedBefore = choice.keepsDeletions === true ? this.generation.compactedBefore : undefined;
    this.head = this.generation.head;
    const known = chain.snapshots.filter(({ generation }) => generation <= number);
    const chosen = known.filter((_, i) => !isMinimal || isEssential(known, i));
    const byOffset = new Map(chosen.map((snapshot) => [snapshot.offset, snapshot]));
    this.shelf = {
      list: () => Promise.resolve([...byOffset.keys()].reverse()),
      open: (offset) => readBlob(store, byOffset.get(offset)!),
    };
  }

  async *read(from: number, to = this.head): AsyncGenerator<LogEntry> {
    for (let next = from; next <= to;) {
      const { range, content } = await this.#download(next);
      for (const entry of decodeRange(range, content, await this.#schemaOf(range.schema)))
        if (entry.offset >= next && entry.offset <= to) yield entry;
      next = range.to + 1;
    }
  }

  async newestSchema(): Promise<WrittenSchema | undefined> {
    const { schema } = this.generation;
    return schema === undefined ? undefined : await this.#schemaOf(schema);
  }

  /** Downloads the range with `offset`, or its merged replacement. Restarting at each merge might never finish. */
  async #download(offset: number): Promise<{ readonly range: BatchRange; readonly content: Uint8Array }> {
    const hasOffset = ({ from, to }: BatchRange): boolean => from <= offset && offset <= to;
    const range = this.#ranges.find(hasOffset)!;
    try {
      return { range, content: await readBlob(this.#store, range) };
    } catch (error) {
      if (!isDamage(error)) throw error;
      const newest = await readBackup(this.#store);
      const ranges = (newest && chainsOf(newest.state).find(({ id }) => id === this.#chain.id)?.ranges) ?? [];
      const merged = ranges.find(hasOffset);
      if (merged === undefined || merged.keys[0] === range.keys[0]) throw error;
      this.#ranges = ranges;
      return await this.#download(offset);
    }
  }

  async #schemaOf(fingerprint: string): Promise<WrittenSchema> {
    if (!this.#schemas.has(fingerprint))
      this.#schemas.set(fingerprint, decodeJson(await readBlob(this.#store, this.#chain.schemas[fingerprint]!)));
    return this.#schemas.get(fingerprint)!;
  }
}
