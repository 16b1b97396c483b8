// The log of a node's store. It stays the same object while the folder beneath it is closed, replaced and opened again.
//
// Invariants:
// - An append goes to the cluster. The folder gets only what the cluster has committed, through `add`.
// - A committed batch stays in the store's memory until the folder has it.
// - A snapshot is never ahead of the folder's batches.

import type { TransactionPin } from '../../engine/history/retention.js';
import type { ByteLog, LogCaps, LogEntry, WrittenSchema } from '../../log/byte-log.js';
import type { DiskSpace, IndexableLog } from '../../log/stored/indexed-log.js';
import type { NodeFolder, NodeLog, StagedHistory } from '../../log/stored/node-log.js';
import { Cancellation } from '../../platform/async/abort.js';
import { detached } from '../../platform/async/async-context.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import { DurationHistogram } from '../../platform/collections/duration-histogram.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { closeOnError } from '../opening/phases.js';
import { historySource, type HistorySource } from './history-source.js';

/** How long batches are gathered before they are written, in ms. */
const GATHER_MS = 50;

/** The size at which a group is complete, and that of the unwritten batches at which the node should pause. */
const GROUP_BYTES = 2 ** 22;
const BACKLOG_BYTES = 2 ** 25;

/** Resolves when the cluster has committed the batches. Without any, it records the schema. */
export type Replicate = (bodies: readonly Uint8Array[], schema: WrittenSchema) => Promise<void>;

/** A history that is stored in a subfolder, and can take the place of the log or continue it. */
export interface NextHistory extends Pick<StagedHistory, 'commit'> {
  /** The newest schema of its source, which may have been recorded without a batch. */
  readonly schema?: WrittenSchema | undefined;
}

interface Unwritten {
  readonly schema: WrittenSchema;
  readonly bodies: Uint8Array[];
  bytes: number;
}

export class SwappableLog implements ByteLog, IndexableLog {
  readonly files: NodeFolder;
  /** The history in the folder, as other nodes read it. */
  readonly source: HistorySource;
  readonly syncs = new DurationHistogram();
  /** The open folder. */
  folder: NodeLog;
  /** The newest committed batch, which the folder may not have yet. */
  head: number;
  /** The schema that was committed last. */
  schema: WrittenSchema | undefined;
  /** Grows when a swap begins and when it ends, so that a long read can tell that its files may have changed. */
  version = 0;
  /** The write in progress, if any. */
  writing: Promise<unknown> | undefined;
  /** Keeps the batches after an offset in the store's memory. */
  pin: ((offset: number) => TransactionPin) | undefined;
  readonly #parts: SwappableLogParts;
  /** Serializes the writes, and the work that needs the folder for itself. */
  readonly #turns = new SerialQueue();
  readonly #unwritten: Unwritten[] = [];
  #unwrittenBytes = 0;
  #pinned: TransactionPin | undefined;
  #gathering: Cancellation | undefined;
  #failure: MemoirError | undefined;
  #isIndexing = false;
  /** The offset of the newest snapshot, at which the folder's segment ends. */
  #segmentEnd = 0;
  #closed: Promise<void> | undefined;

  private constructor(parts: SwappableLogParts, folder: NodeLog, schema: WrittenSchema | undefined) {
    this.#parts = parts;
    this.files = parts.files;
    this.folder = folder;
    this.head = folder.head;
    this.schema = schema;
    this.source = historySource(parts.files, this, () => this.flush());
  }

  static async open(parts: SwappableLogParts): Promise<SwappableLog> {
    const folder = await openFolderOf(parts);
    return closeOnError(folder, async () => new SwappableLog(parts, folder, await folder.newestSchema?.()));
  }

  get lineage(): string {
    return this.folder.lineage;
  }

  get floor(): number {
    return this.folder.floor;
  }

  get compactedBefore(): number | undefined {
    return this.folder.compactedBefore;
  }

  get packingRatio(): number | undefined {
    return this.folder.packingRatio;
  }

  get shelf(): NodeLog['shelf'] {
    return this.folder.shelf;
  }

  get caps(): LogCaps {
    return { ...this.folder.caps, durability: 'quorum' };
  }

  get checkpointBytesMin(): number {
    return this.folder.checkpointBytesMin ?? 0;
  }

  async append(bodies: readonly Uint8Array[], schema: WrittenSchema): Promise<void> {
    const start = platform.elapsed();
    await this.#parts.replicate(bodies, schema);
    this.syncs.record(platform.elapsed() - start);
  }

  recordSchema(schema: WrittenSchema): Promise<void> {
    return this.#parts.replicate([], schema);
  }

  newestSchema(): Promise<WrittenSchema | undefined> {
    return Promise.resolve(this.schema);
  }

  async *read(from: number, to = this.head): AsyncGenerator<LogEntry> {
    if (to > this.folder.head) await this.flush();
    yield* this.folder.read(from, to);
  }

  begin(): Promise<void> {
    return Promise.reject(new MemoirError('LogRefused', 'the state of a cluster is replaced by `node.restore`'));
  }

  compact(before: number): Promise<void> {
    return this.folder.compact(before);
  }

  recordCompaction(before: number): Promise<void> {
    return this.runExclusive(async () => await this.folder.recordCompaction?.(before));
  }

  endSegment(offset: number): void {
    this.#segmentEnd = offset;
    this.folder.endSegment?.(offset);
  }

  async markKept(): Promise<void> {
    await this.folder.markKept?.();
  }

  startIndexing(): void {
    this.#isIndexing = true;
    this.folder.startIndexing?.();
  }

  async diskSpace(): Promise<DiskSpace | undefined> {
    return this.folder.diskSpace?.();
  }

  onFailure(): void {
    // The cluster has the batches of a folder that fails, so that concerns the node, and not the store's transactions.
  }

  /** Takes committed batches that follow `head`, and writes them soon. Call it before the store publishes them. */
  add(bodies: readonly Uint8Array[], schema: WrittenSchema): void {
    this.#pinned ??= this.pin?.(this.folder.head);
    let group = this.#unwritten.at(-1);
    if (group?.schema.fingerprint !== schema.fingerprint || group.bytes >= GROUP_BYTES)
      this.#unwritten.push((group = { schema, bodies: [], bytes: 0 }));
    for (const body of bodies) {
      group.bodies.push(body);
      group.bytes += body.length;
      this.#unwrittenBytes += body.length;
    }
    this.head += bodies.length;
    this.schema = schema;
    if (this.#gathering === undefined) void detached(() => this.#flushSoon());
  }

  /** A promise to await while too many batches wait for the disk; otherwise undefined. It never rejects. */
  backlog(): Promise<void> | undefined {
    return this.#unwrittenBytes < BACKLOG_BYTES ? undefined : this.flush().catch(() => undefined);
  }

  /** Resolves when the folder has synced the batches up to now. */
  flush(): Promise<void> {
    return this.runExclusive(() => Promise.resolve());
  }

  /** Runs work after the batches up to now are synced. Later ones wait for it. */
  runExclusive<A>(work: () => Promise<A>): Promise<A> {
    return this.#turns.run(() => this.#write().then(work));
  }

  /**
   * Closes the folder, commits another history, and opens the folder again. A crash leaves either history whole. The
   * caller adds no batches meanwhile.
   *
   * @param next a lineage for an empty folder, or a history
   */
  swap(next: NextHistory | string): Promise<void> {
    return this.runExclusive(async () => {
      this.version++;
      try {
        await this.folder.close({ isQuick: true });
        if (typeof next !== 'string') await next.commit();
        this.folder = await openFolderOf(this.#parts, typeof next === 'string' ? next : undefined);
        const schema = typeof next === 'string' ? undefined : next.schema;
        const newest = await this.folder.newestSchema?.();
        if (schema !== undefined && schema.fingerprint !== newest?.fingerprint)
          await this.folder.recordSchema?.(schema);
        this.head = this.folder.head;
        this.schema = schema ?? newest;
        if (this.#isIndexing) this.folder.startIndexing?.();
      } catch (error) {
        throw this.fail(error);
      } finally {
        this.version++;
      }
    });
  }

  /** Closes the folder and opens it again. A folder indexes its entries for the first store that has loaded it. */
  reopen(): Promise<void> {
    return this.swap({ commit: () => Promise.resolve() });
  }

  close(): Promise<void> {
    this.#closed ??= this.flush().finally(() => this.folder.close());
    return this.#closed;
  }

  /** Stops all writes to the folder, and tells the node once. */
  fail(cause: unknown): MemoirError {
    if (this.#failure !== undefined) return this.#failure;
    const message = `the folder of this node cannot be written: ${messageOf(cause)}. Remove the cause, and restart it`;
    this.#failure = new MemoirError('LogRefused', message, { cause });
    this.#parts.onFailure(this.#failure);
    return this.#failure;
  }

  async #flushSoon(): Promise<void> {
    const gathering = (this.#gathering = new Cancellation());
    await platform.wait(GATHER_MS, gathering);
    // `fail` reports a failure.
    if (!gathering.aborted) await this.flush().catch(() => undefined);
  }

  async #write(): Promise<void> {
    this.#gathering?.abort();
    this.#gathering = undefined;
    if (this.#failure !== undefined) throw this.#failure;
    const { folder } = this;
    for (const { bodies, schema, bytes } of this.#unwritten.splice(0)) {
      try {
        this.writing = bodies.length > 0 ? this.#append(bodies, schema) : folder.recordSchema?.(schema);
        await this.writing;
      } catch (error) {
        throw this.fail(error);
      } finally {
        this.writing = undefined;
      }
      this.#unwrittenBytes -= bytes;
      const pinned = this.#pinned;
      this.#pinned = folder.head < this.head ? this.pin?.(folder.head) : undefined;
      pinned?.release();
    }
  }

  /** One append goes into one segment, so a group is split at a snapshot. */
  async #append(bodies: readonly Uint8Array[], schema: WrittenSchema): Promise<void> {
    const { folder } = this;
    const count = Math.max(0, this.#segmentEnd - folder.head);
    for (const part of [bodies.slice(0, count), bodies.slice(count)])
      if (part.length > 0) await folder.append(part, schema);
  }
}

export interface SwappableLogParts {
  readonly files: NodeFolder;
  readonly replicate: Replicate;
  /** Called each time that the folder is opened. */
  readonly prepare: (folder: NodeLog) => Promise<void>;
  readonly onFailure: (error: MemoirError) => void;
}

async function openFolderOf({ files, prepare, onFailure }: SwappableLogParts, lineage?: string): Promise<NodeLog> {
  const folder = await files.open(lineage);
  folder.onFailure(onFailure);
  await closeOnError(folder, () => prepare(folder));
  return folder;
}
