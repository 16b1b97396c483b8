import type { AnyBatch } from '../../log/batch.js';
import type { ByteLog, WrittenSchema } from '../../log/byte-log.js';
import { batchFormat, type BatchFormat } from '../../log/format/batch-schema.js';
import { schemaInNotes } from '../../log/format/schema-notes.js';
import { json } from '../../codecs/json/json-codec.js';
import { Cancellation } from '../../platform/async/abort.js';
import { detached } from '../../platform/async/async-context.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import { MemoirError } from '../../platform/errors.js';
import { messageOf } from '../../platform/error-message.js';
import { platform } from '../../platform/platform.js';
import type { TransactionPin } from '../../engine/history/retention.js';
import { MemoryCommitter } from '../../txn/commit/committer.js';
import { encodeBatch } from '../../txn/commit/encode-batch.js';
import type { CommitterParts } from '../full-parts.js';
import type { LogQueue } from '../writers/durable-writer.js';

/** How long batches are buffered before they are written, in ms. */
const GATHER_MS = 50;

/** The size at which a group is complete, and the size of the unwritten backlog at which applying should pause. */
const GROUP_BYTES = 2 ** 22;
const BACKLOG_BYTES = 2 ** 25;

/** Consecutive batches that are appended together. */
interface Group {
  readonly schema: WrittenSchema;
  readonly bodies: Uint8Array[];
  bytes: number;
}

/**
 * Commits to memory, and appends the batches to a log afterwards. The log cannot refuse a batch: if it fails, later
 * transactions are refused before they begin.
 */
export class WriteBehind extends MemoryCommitter implements LogQueue {
  onAppended: LogQueue['onAppended'] = () => {};
  onFailure: (error: MemoirError) => void = () => {};
  readonly isBusy = false;
  /** The append that is in progress, if any. */
  appending: Promise<unknown> | undefined;
  readonly #parts: CommitterParts;
  readonly #log: ByteLog;
  /** Serializes appends and other operations on the log. */
  readonly #turns = new SerialQueue();
  readonly #groups: Group[] = [];
  /** Pins the batches in memory until they are written to the log. */
  #pin: TransactionPin | undefined;
  /** Set while a flush is planned. */
  #gathering: Cancellation | undefined;
  /** A format that failed to encode, and its substitute, which stays in use since each switch starts a new file. */
  #fallback: { readonly of: BatchFormat; readonly format: BatchFormat } | undefined;
  #failure: MemoirError | undefined;

  constructor(parts: CommitterParts, log: ByteLog) {
    super(parts.log, parts.feed, parts.retention);
    this.#parts = parts;
    this.#log = log;
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  checkWritable(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Finds a batch of the window, reading it from the folder if it was evicted from memory. */
  override find(offset: number): AnyBatch | undefined {
    const { retained, retention } = this.#parts;
    return offset < retention.floorBeforeEviction ? undefined : retained.find(offset);
  }

  override commit(batch: AnyBatch, version: number, bytes: number): void {
    this.#pin ??= this.#pinUnwritten();
    try {
      this.#add(batch);
    } catch (error) {
      this.#fail(error);
    }
    if (this.#gathering === undefined) void detached(() => this.#flushSoon());
    super.commit(batch, version, bytes);
  }

  #add(batch: AnyBatch): void {
    const preferred = this.#parts.written(batch);
    let format = this.#fallback?.of === preferred ? this.#fallback.format : preferred;
    let body: Uint8Array;
    try {
      body = encodeBatch(batch, format, this.#log.caps.bodyBytesMax);
    } catch {
      format = format === preferred ? batchFormat(json, schemaInNotes(preferred.schema.notes)) : preferred;
      body = encodeBatch(batch, format, this.#log.caps.bodyBytesMax);
      this.#fallback = { of: preferred, format };
    }
    const { schema } = format;
    let group = this.#groups.at(-1);
    if (group?.schema !== schema || group.bytes >= GROUP_BYTES)
      this.#groups.push((group = { schema, bodies: [], bytes: 0 }));
    group.bodies.push(body);
    group.bytes += body.length;
    this.pendingBytes += body.length;
    this.#parts.log.keepBytes(body, schema.fingerprint);
  }

  #pinUnwritten(): TransactionPin {
    return this.#parts.retention.pinTransaction(this.#log.head, 'the batches that wait for the folder');
  }

  async #flushSoon(): Promise<void> {
    const gathering = (this.#gathering = new Cancellation());
    await platform.wait(GATHER_MS, gathering);
    // A failure is reported by `onFailure`.
    if (!gathering.aborted) await this.flush().catch(() => undefined);
  }

  /** As in `FolderMachine`. */
  backlog(): Promise<void> | undefined {
    return this.pendingBytes < BACKLOG_BYTES || this.hasFailed ? undefined : this.flush().catch(() => undefined);
  }

  /** Resolves when the log has the batches up to now. */
  flush(): Promise<void> {
    return this.#turns.run(() => this.#write());
  }

  async runExclusive(work: () => Promise<void>): Promise<void> {
    await this.#turns.run(async () => {
      await this.#write();
      await work().catch((error: unknown) => {
        if (error instanceof MemoirError && error.code === 'OutcomeUnknown') this.#fail(error);
        throw error;
      });
    });
  }

  async #write(): Promise<void> {
    this.#gathering?.abort();
    this.#gathering = undefined;
    for (const { bodies, schema, bytes } of this.#groups.splice(0)) {
      this.checkWritable();
      this.appending = this.#log.append(bodies, schema).catch((error: unknown) => this.#fail(error));
      await this.appending;
      this.appending = undefined;
      this.checkWritable();
      this.pendingBytes -= bytes;
      const pin = this.#pin;
      this.#pin = this.#log.head < this.head ? this.#pinUnwritten() : undefined;
      pin?.release();
      this.onAppended(bodies.length, bytes);
    }
    this.checkWritable();
  }

  whenAppended(): Promise<void> {
    return this.#turns.whenIdle();
  }

  discardPending(): void {
    // A restore begins with a flush, and no entries are applied during it.
  }

  handleLogFailure(error: unknown): void {
    const message =
      `the folder of this node cannot be written, so it applies no more entries: ${messageOf(error)}. Remove the ` +
      'cause, and start the node again';
    this.#failure ??= new MemoirError('LogRefused', message, { cause: error });
  }

  #fail(error: unknown): void {
    if (this.hasFailed) return;
    this.handleLogFailure(error);
    void this.#report();
  }

  /** Calls `onFailure` later, since it could not use the store during a running transaction. */
  async #report(): Promise<void> {
    await platform.pause();
    this.onFailure(this.#failure!);
  }
}
