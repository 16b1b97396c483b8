import { MemoirError } from '../../../platform/errors.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { runSteps, settled, type Steps } from '../../../platform/async/steps.js';
import type { AsyncIndex, FoundEntries, Indexer, KeySearch, KeySource } from '../../indexed-log.js';
import { compactedError, isCompacted } from '../../position.js';
import { missingBlockError } from '../block-chain.js';
import type { BlockStore } from '../block-store.js';
import { BlockIndex } from './block-index.js';
import { foundEntries } from './found-entries.js';
import type { IndexedBlocks } from './indexed-blocks.js';
import type { EntryLocation } from './pages.js';
import { RunStore } from './run-store.js';
import { UnreadableRuns } from './run.js';

/** Ends the work on the indexes of a content that the log no longer has. */
class Replaced extends Error {}

/** The indexes of one content of a log. */
interface Indexes {
  readonly content: string;
  /** The keys of entries as they were written. */
  readonly written: BlockIndex;
  /** The further keys that migration steps give them. It reaches only as far as entries need such steps. */
  readonly migrated: BlockIndex;
  /** Whether other indexes have been removed from the database. */
  isAlone: boolean;
}

/** Finds the entries of a shared log by key, and keeps the indexes in its database up to date. */
export class LogIndexes implements AsyncIndex {
  readonly #store: BlockStore;
  readonly #log: IndexedBlocks;
  readonly #indexer: Indexer;
  #indexes: Indexes | undefined;
  #isClosed = false;
  /** Called when a lookup has built runs that the database lacks. */
  onUnsavedRuns: () => void = () => undefined;

  constructor(store: BlockStore, log: IndexedBlocks, indexer: Indexer) {
    this.#store = store;
    this.#log = log;
    this.#indexer = indexer;
  }

  *find(search: KeySearch, pacer: Pacer): Steps<FoundEntries> {
    const found = yield* this.#repeated((indexes) => this.#locate(indexes, search, pacer));
    if (search.from < this.#log.floor) throw compactedError(this.#log, search.from);
    const { written, migrated } = this.#present();
    if (written.hasUnsavedRuns || migrated.hasUnsavedRuns) this.onUnsavedRuns();
    return foundEntries(this.#store, this.#log, found);
  }

  /** Builds and stores the runs that are missing, and removes those that are obsolete. One call at a time. */
  update(): Promise<void> {
    return runSteps(this.#repeated((indexes) => settled(this.#update(indexes))));
  }

  /** Ends the work that is under way. */
  close(): void {
    this.#isClosed = true;
    this.#indexes = undefined;
  }

  *#locate({ written, migrated }: Indexes, search: KeySearch, pacer: Pacer): Steps<readonly EntryLocation[]> {
    const { from, to } = search;
    const keys = new Set<number>();
    const found = new Map<number, EntryLocation>();
    const add = (entry: EntryLocation): void => void found.set(entry.offset, entry);
    let lastMigrated = 0;
    yield* this.#extendTo(written, to);
    for (const [fingerprint, last] of lastOffsetsOfSchemas(written)) {
      if (last < from) continue;
      const wanted = search.keysIn(yield* settled(this.#log.schemaOf(fingerprint)));
      for (const key of wanted.keys) keys.add(key);
      if (wanted.isMigrated) lastMigrated = Math.max(lastMigrated, Math.min(last, to));
    }
    // Again, since a concurrent lookup may have found a run unreadable.
    yield* this.#extendTo(written, to);
    yield* written.find([...keys], { from, to }, pacer, add);
    yield* this.#extendTo(migrated, lastMigrated);
    yield* migrated.find([...keys], { from, to: lastMigrated }, pacer, add);
    return [...found.values()].sort((a, b) => a.offset - b.offset);
  }

  *#extendTo(index: BlockIndex, offset: number): Steps<void> {
    if (offset > this.#log.head) throw new MemoirError('LineageChanged', 'the log was restored while it was read');
    while (index.head < offset) yield index.extend();
  }

  async #update(indexes: Indexes): Promise<void> {
    const { written, migrated } = indexes;
    if (!indexes.isAlone) await written.stored.removeOthers([written.stored, migrated.stored]);
    indexes.isAlone = true;
    await saveUpTo(written, this.#log.head);
    let lastMigrated = 0;
    for (const [fingerprint, last] of lastOffsetsOfSchemas(written))
      if (this.#indexer.migrated(await this.#log.schemaOf(fingerprint))) lastMigrated = Math.max(lastMigrated, last);
    await saveUpTo(migrated, Math.min(lastMigrated, this.#log.head));
  }

  /** Runs work again if the log or its indexes have changed under it. */
  *#repeated<A>(work: (indexes: Indexes) => Steps<A>): Steps<A> {
    const unreadable = new Set<string>();
    for (;;) {
      const indexes = this.#present();
      const { firstIndex } = this.#log;
      try {
        const result = yield* work(indexes);
        if (indexes === this.#present()) return result;
      } catch (error) {
        if (error instanceof UnreadableRuns) {
          // They were built and stored again, so the database does not keep what it is given.
          if (unreadable.has(error.message)) throw new MemoirError('Damaged', error.message);
          unreadable.add(error.message);
        } else if (isCompacted(error)) {
          yield this.#log.findFloor();
          if (this.#log.firstIndex === firstIndex) throw this.#store.isLinearizable ? missingBlockError(error) : error;
        } else if (!(error instanceof Replaced)) throw error;
      }
    }
  }

  /** @throws `StoreClosed` */
  #present(): Indexes {
    if (this.#isClosed) throw new MemoirError('StoreClosed', 'the log is closed');
    const { lineage, newest, erasure, firstIndex } = this.#log;
    const { generation, index } = newest!;
    if (firstIndex > index) throw new MemoirError('LineageChanged', 'another process has restored the log');
    const content = `${lineage} ${generation} ${erasure}`;
    if (this.#indexes?.content === content) return this.#indexes;
    const check = (): void => {
      if (this.#present().content !== content) throw new Replaced();
    };
    const indexOf = (source: KeySource): BlockIndex => {
      const stored = new RunStore(this.#store, { generation, erasure, source: source.id });
      return new BlockIndex({ log: this.#log, stored, source, check });
    };
    const { written, allMigrated } = this.#indexer;
    this.#indexes = { content, written: indexOf(written), migrated: indexOf(allMigrated()), isAlone: false };
    return this.#indexes;
  }
}

/** Run by run, so that a long log takes little memory, and other processes can use what is done. */
async function saveUpTo(index: BlockIndex, offset: number): Promise<void> {
  do {
    if (index.head < offset) await index.extend();
    await index.save();
  } while (index.head < offset);
}

/** By fingerprint, an offset after which no indexed entry has the schema. */
function lastOffsetsOfSchemas({ extents }: BlockIndex): ReadonlyMap<string, number> {
  return new Map(extents.flatMap(({ schemas, to }) => schemas.map((schema) => [schema, to] as const)));
}
