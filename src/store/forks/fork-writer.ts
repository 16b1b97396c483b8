import { StoredMetadata } from '../../snapshots/encoding/stored-metadata.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import type { FullParts } from '../full-parts.js';
import { replaceState } from '../restore.js';
import { MemoryWriter } from '../writers/memory-writer.js';
import type { ForkLifetime } from './fork-lifetime.js';
import type { ParentArchive } from './parent-archive.js';
import type { BatchSequence } from '../../log/history/batch-sequence.js';

/** Commits to a fork. Closing it discards the data, since no erasure would reach them afterwards. */
export class ForkWriter extends MemoryWriter {
  readonly #parts: FullParts;
  readonly #archive: ParentArchive;
  readonly #lifetime: ForkLifetime;

  constructor(parts: FullParts, archive: ParentArchive, lifetime: ForkLifetime) {
    super(parts);
    this.#parts = parts;
    this.#archive = archive;
    this.#lifetime = lifetime;
    lifetime.onEnd = () => {
      parts.projectionPast.restrict(() => () => lifetime.check());
      parts.views.reset();
      parts.streams.stop();
      // Defer the discard if the fork is being closed by one of its own transactions or subscribers.
      if (parts.transactions.isRunning || parts.feed.draining) void Promise.resolve().then(() => this.#discard());
      else this.#discard();
    };
  }

  override checkWritable(): void {
    this.#lifetime.check();
  }

  override transactOnce(body: AnyBody, options: AnyTransactOptions): unknown {
    this.#lifetime.check();
    return super.transactOnce(body, options);
  }

  override readOlder(last: number): BatchSequence | undefined {
    return this.#archive.readOlder(last);
  }

  override close(): void {
    this.#lifetime.close();
  }

  #discard(): void {
    const { engine, log, views } = this.#parts;
    super.close();
    const empty = { ...new StoredMetadata(0).capture(), engine: new Engine(definitionsOf(engine)) };
    replaceState(this.#parts, { ...empty, head: log.head, at: log.lastAt }, log.lineage, true);
    views.reset();
  }
}
