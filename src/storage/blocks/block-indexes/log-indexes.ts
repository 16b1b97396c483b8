import { MemoirError } from '../../../platform/errors.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { runSteps, settled, type Steps } from '../../../platform/async/steps.js';
import type { AsyncIndex, FoundEntries, Indexer, KeySearch, KeySource } from '../../../log/stored/indexed-log.js';
import { compactedError, isCompacted } from '../../../log/position.js';
import { missingBlockError } from '../block-chain.js';
import type { BlockStore } from '../block-store.js';
import { BlockIndex } from './block-index.js';
import { foundEntries } from './found-entries.js';
import type { IndexedBlocks } from './indexed-blocks.js';
import type { EntryLocation } from './pages.js';
import { RUN_SIZES } from './run-sizes.js';
import { RunStore } from './run-store.js';
import { UnreadableRuns } from './run.js';

/** Aborts the work on indexes when the log's content has been replaced. */
class Replaced extends Error {}

/** A search by table builds up to this many missing index runs. If more are missing, a scan is faster. */
const MISSING_RUNS_MAX = 2;

/** The indexes of one version of a log's content. */
interface Indexes {
  readonly content: string;
  /** The keys of entries as they were written. */
  readonly written: BlockIndex;
  /** The additional keys that migration steps give to entries. Covers the log only as far as entries need migration. */
  readonly migrated: BlockIndex;
  /** The index by table. */
  readonly tables: BlockIndex;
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
  /** Called when a lookup finds that the database lacks index runs, whether or not it has built them in memory. */
  onUnsavedRuns: () => void = () => undefined;

  constructor(store: BlockStore, log: IndexedBlocks, indexer: Indexer) {
    this.#store = store;
    this.#log = log;
    this.#indexer = indexer;
  }

  get memoryBytes(): number {
    if (this.#indexes === undefined) return 0;
    const { written, migrated, tables } = this.#indexes;
    return written.memoryBytes + migrated.memoryBytes + tables.memoryBytes;
  }

  *find(search: KeySearch, pacer: Pacer): Steps<FoundEntries | undefined> {
    const found = yield* this.#repeated((indexes) =>
      search.isForTables === true ? this.#locateTables(indexes, search, pacer) : this.#locate(indexes, search, pacer),
    );
    if (search.from < this.#log.floor) throw compactedError(this.#log, search.from);
    const { written, migrated, tables } = this.#present();
    if ([written, migrated, tables].some(({ hasUnsavedRuns }) => hasUnsavedRuns)) this.onUnsavedRuns();
    return found && foundEntries(this.#store, this.#log, found);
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
    const found: EntryLocation[] = [];
    const add = (entry: EntryLocation): void => void found.push(entry);
    const { keys, lastMigrated } = yield* this.#keysIn(written, search);
    yield* written.find(keys, search, pacer, add);
    yield* this.#extendTo(migrated, lastMigrated);
    yield* migrated.find(keys, { ...search, to: lastMigrated }, pacer, add);
    return firstOf(found, search);
  }

  *#locateTables({ tables }: Indexes, search: KeySearch, pacer: Pacer): Steps<readonly EntryLocation[] | undefined> {
    const { to, limit = Infinity } = search;
    const isBehind = (): boolean => to - tables.head > MISSING_RUNS_MAX * RUN_SIZES.entries;
    if (isBehind()) yield tables.addStoredRuns();
    if (isBehind()) {
      this.onUnsavedRuns();
      return undefined;
    }
    const { keys } = yield* this.#keysIn(tables, search);
    if (tables.offsetOfPage(keys, search, 1 + limit / RUN_SIZES.pagePostings) !== undefined) return undefined;
    const found: EntryLocation[] = [];
    yield* tables.find(keys, search, pacer, (entry) => void found.push(entry));
    return firstOf(found, search);
  }

  /** Extends `index` to `to`. Returns the search keys, and the last offset whose entry may need migration. */
  *#keysIn(index: BlockIndex, { from, to, keysIn }: KeySearch): Steps<{ keys: number[]; lastMigrated: number }> {
    const keys = new Set<number>();
    let lastMigrated = 0;
    yield* this.#extendTo(index, to);
    for (const [fingerprint, last] of lastOffsetsOfSchemas(index)) {
      if (last < from) continue;
      const wanted = keysIn(yield* settled(this.#log.schemaOf(fingerprint)));
      for (const key of wanted.keys) keys.add(key);
      if (wanted.isMigrated) lastMigrated = Math.max(lastMigrated, Math.min(last, to));
    }
    // Extend the index again, since a concurrent lookup may have found a run unreadable.
    yield* this.#extendTo(index, to);
    return { keys: [...keys], lastMigrated };
  }

  *#extendTo(index: BlockIndex, offset: number): Steps<void> {
    if (offset > this.#log.head) throw new MemoirError('LineageChanged', 'the log was restored while it was read');
    while (index.head < offset) yield index.extend();
  }

  async #update(indexes: Indexes): Promise<void> {
    const { written, migrated, tables } = indexes;
    if (!indexes.isAlone) await written.stored.removeOthers([written.stored, migrated.stored]);
    indexes.isAlone = true;
    await saveUpTo(written, this.#log.head, tables);
    let lastMigrated = 0;
    for (const [fingerprint, last] of lastOffsetsOfSchemas(written))
      if (this.#indexer.migrated(await this.#log.schemaOf(fingerprint))) lastMigrated = Math.max(lastMigrated, last);
    await saveUpTo(migrated, Math.min(lastMigrated, this.#log.head));
    // A log that memoir 0.4 has written lacks the index by table, so that index may have to catch up.
    await saveUpTo(tables, written.headOfRuns);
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
          // The same runs are unreadable after they were rebuilt and stored, so the database is losing data.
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
    const indexOf = (source: KeySource, name: string, tables?: BlockIndex): BlockIndex => {
      const stored = new RunStore(this.#store, { generation, erasure, source: name });
      return new BlockIndex({ log: this.#log, stored, source, tables, check });
    };
    const { written, tables: ofTables } = this.#indexer;
    const migrated = this.#indexer.allMigrated();
    // The format nests the index by table under the prefix of `written`.
    const tables = indexOf(ofTables, `${written.id}/${ofTables.id}`);
    this.#indexes = {
      content,
      written: indexOf(written, written.id, tables),
      migrated: indexOf(migrated, migrated.id),
      tables,
      isAlone: false,
    };
    return this.#indexes;
  }
}

/** The first `limit` locations by ascending offset, without duplicates. */
function firstOf(found: readonly EntryLocation[], { limit }: KeySearch): readonly EntryLocation[] {
  const sorted = found.toSorted((a, b) => a.offset - b.offset);
  return sorted.filter(({ offset }, i) => offset !== sorted[i - 1]?.offset).slice(0, limit);
}

/** Saves one run at a time, so that a long log takes little memory, and other processes can use the finished runs. */
async function saveUpTo(index: BlockIndex, offset: number, tables?: BlockIndex): Promise<void> {
  do {
    if (index.head < offset) await index.extend();
    await index.save();
    await tables?.save();
  } while (index.head < offset);
}

/** Maps each schema fingerprint to an upper bound for the offsets of the indexed entries with that schema. */
function lastOffsetsOfSchemas({ extents }: BlockIndex): ReadonlyMap<string, number> {
  return new Map(extents.flatMap(({ schemas, to }) => schemas.map((schema) => [schema, to] as const)));
}
