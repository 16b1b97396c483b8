import { DurationHistogram } from '../../platform/collections/duration-histogram.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { ByteLog, LogCaps, LogChange, LogRewrite, LogStart, WrittenSchema } from '../../log/byte-log.js';
import { lineageAfterCrash } from '../../log/lineage.js';
import { BlockAncestry } from './ancestry.js';
import { BlockAppender, type BlockChanges, type SendBlock } from './block-appender.js';
import { follows, isLost, renewedError } from './block-chain.js';
import { writeFloor } from './block-floors.js';
import { BlockPositions } from './block-positions.js';
import { IndexUpdater } from './block-indexes/index-updater.js';
import { BlockReader } from './block-reader.js';
import { BlockRewrite, notReachedIn } from './block-rewrite.js';
import { capsOf, type BlockStore, type IdleCall } from './block-store.js';
import { ANY_PROCESS, isMarker, type Block } from './block.js';
import { LogMoved } from '../../log/stored/log-moved.js';
import { copiedError, copyChanges, hasMoved, nextLocation, readLocation, type Location } from './log-copy.js';
import { decodeTurnRequest, encodeTurnRequest, TURN, type TurnRequest } from './turn-request.js';
import { Warnings } from './warnings.js';

const MARKER: BlockChanges = {};

const encoder = new TextEncoder();

export interface Member {
  /** The id of this process. */
  readonly process: string;
  /** Where this process receives requests. */
  readonly address?: string | undefined;
  readonly onError: (error: unknown) => void;
}

/**
 * A log that several processes append to, as blocks of a replicated database. It has no lock: the database accepts one
 * block per index, so a process that has missed a block cannot append until it has read it. Its appends reject with
 * `Conflict` until then, and nothing is written.
 *
 * If a process appends a block of batches, and the database's answer is lost, the process sends the same block again.
 * The database holds only one block under each number, so nothing is stored twice. The append has succeeded if the
 * block under that number is the process's own.
 */
export class BlockLog extends BlockReader implements ByteLog {
  readonly caps: LogCaps;
  readonly history?: 'all';
  readonly rewrite?: (change: LogChange) => Promise<LogRewrite>;
  readonly positions?: BlockPositions;
  readonly ancestry: BlockAncestry;
  readonly syncs = new DurationHistogram();
  readonly #store: BlockStore;
  readonly #member: Member;
  readonly #appender: BlockAppender;
  readonly #warnings = new Warnings();
  #isClosed = false;
  #hasHeartbeat = false;
  #indexUpdater: IndexUpdater | undefined;
  /** The database's timeline and id, as of the last `refresh`. */
  #location: Location = {};
  /** Set if `refresh` has renewed the lineage. */
  warning: MemoirError | undefined;
  /** Stops all heartbeats, so that other processes take over whatever this one holds. */
  isSilent = false;
  /** Called after each block that is accepted. */
  onAccepted: (block: Block) => void = () => undefined;
  /** Called when another process has appended first, and either block is a marker. */
  onMarkerLoss: (attemptMs: number) => void = () => undefined;
  /** Called before each append of entries; returns whether another process should append next. */
  onAppend: () => boolean = () => false;

  /** @param member this process */
  constructor(store: BlockStore, member: Member) {
    super(store);
    this.#store = store;
    this.#member = member;
    this.#warnings.sendTo(member.onError);
    this.#appender = new BlockAppender(store, member.process);
    this.ancestry = new BlockAncestry(store, this);
    this.caps = capsOf(store);
    if (store.history !== undefined) this.history = store.history;
    if (store.transaction !== undefined) this.rewrite = (change) => this.#rewrite(change);
    if (store.putIf !== undefined || store.transaction !== undefined)
      this.positions = new BlockPositions(store, () => this.newest?.generation);
  }

  /** Reports a failure of recurring background work, once per cause. Ignores failures caused by closing the log. */
  readonly report = (error: unknown): void => {
    if (!(error instanceof MemoirError)) this.#member.onError(error);
    else if (error.code !== 'StoreClosed' && !this.#isClosed) this.#warnings.add(error);
  };

  /** The process that may append entries; `ANY_PROCESS`, or empty if there is none. */
  get writer(): string {
    return this.newest?.writer ?? '';
  }

  get process(): string {
    return this.#member.process;
  }

  get mayWrite(): boolean {
    return this.writer === this.process || this.writer === ANY_PROCESS;
  }

  get meanEntryBytes(): number | undefined {
    const { counted } = this.newest ?? {};
    return counted && counted.bytes / counted.entries;
  }

  get epoch(): number {
    return this.newest?.epoch ?? 0;
  }

  /** Why the outcome of the append in progress is still unknown, if the database has said so. */
  get lastFailure(): MemoirError | undefined {
    return this.#appender.lastFailure;
  }

  /** Moves to the newest block. Starts a new lineage if the log lost blocks, moved to another database or is a copy. */
  override async refresh(): Promise<void> {
    const known = this.newest;
    for (;;) {
      this.moveTo(undefined);
      this.#location = await readLocation(this.#store);
      await super.refresh();
      try {
        await this.#renewIfRewound(known);
        return await this.findFloor();
      } catch (error) {
        // The end of the log has changed meanwhile.
        if (!isLineageChanged(error) && !(error instanceof LogMoved)) throw error;
      }
    }
  }

  /**
   * Starts a new lineage if the log was rewound, moved or copied. A log can also look shorter because a database node
   * lags. In that case, the appends here conflict with the missing blocks, and so discover them one by one.
   */
  async #renewIfRewound(known: Block | undefined): Promise<void> {
    const location = this.#location;
    const { index = 0, epoch = 0 } = known ?? {};
    let isKept: boolean | undefined = known === undefined ? true : undefined;
    for (;;) {
      const { newest } = this;
      if (newest !== undefined && newest.index >= index) isKept ??= !(await isLost(this.#store, known!));
      // With a higher epoch, another process has renewed the lineage.
      const isIntact = isKept === true || this.epoch > epoch;
      const isInPlace = newest === undefined || !hasMoved(newest, location);
      const copy = newest && copyChanges(this.#store, newest, location);
      if (isIntact && isInPlace && copy === undefined) return;
      const before = (known ?? newest)!;
      const lineage = lineageAfterCrash((newest ?? before).lineage, platform.lineage());
      const changes = { lineage, ...location, epoch: Math.max(epoch, this.epoch) + 1, ...copy };
      const { block, isOwn } = await this.#appender.append(newest, changes);
      this.moveTo(block);
      if (!isOwn) continue;
      this.warning = copy === undefined ? renewedError(before.head, block) : copiedError(before.head, block);
      await this.findFloor();
      // New batches get the offsets of the lost ones, and must not count as deleted.
      const next = block.head + 1;
      if (this.compactedBefore > next) await writeFloor(this.#store, block.generation, next, (other) => other !== next);
      return this.shelf.deleteOrphans();
    }
  }

  async append(bodies: readonly Uint8Array[], schema: WrittenSchema): Promise<void> {
    this.#checkOpen();
    for (let from = 0; from < bodies.length;) {
      const group = this.#groupFrom(bodies, from);
      await this.#appendEntries({ bodies: group }, schema);
      from += group.length;
    }
  }

  async #appendEntries(changes: BlockChanges, schema: WrittenSchema, send?: SendBlock): Promise<void> {
    this.#checkOpen();
    if (!this.mayWrite) throw new LogMoved(this.newest?.index ?? 0);
    await this.saveSchema(schema);
    const start = platform.elapsed();
    const { bodies = [] } = changes;
    const head = this.head + bodies.length;
    const { entries = 0, bytes = 0 } = this.newest?.counted ?? {};
    const counted = {
      entries: entries + bodies.length,
      bytes: bodies.reduce((sum, { length }) => sum + length, bytes),
    };
    await this.#put({ head, counted, schema: schema.fingerprint, endsTurn: this.onAppend(), ...changes }, send);
    this.syncs.record(platform.elapsed() - start);
  }

  /** Any process may record a schema, not only the writer. @throws (rejects) `Conflict` if another block came first */
  async recordSchema(schema: WrittenSchema): Promise<void> {
    this.#checkOpen();
    await this.saveSchema(schema);
    await this.#put({ schema: schema.fingerprint });
  }

  startIndexing(): void {
    this.#indexUpdater = this.indexes && new IndexUpdater(this.indexes, this.report);
    this.#indexUpdater?.check(this.newest!);
  }

  override async compact(before: number): Promise<void> {
    await super.compact(before);
    this.#indexUpdater?.check(this.newest!);
  }

  async recordCompaction(before: number): Promise<void> {
    const newest = this.newest!;
    await this.checkKept(newest);
    await writeFloor(this.#store, newest.generation, before);
    await this.findFloor();
  }

  get notReached(): readonly string[] {
    return notReachedIn(this.#store);
  }

  async #rewrite(change: LogChange): Promise<LogRewrite> {
    const append = this.#appendEntries.bind(this);
    return BlockRewrite.begin({ store: this.#store, log: this, change, append, report: this.report });
  }

  /**
   * Makes this process, or every process, the writer.
   *
   * @param schema a schema to record in the same block
   * @throws (rejects) `Conflict` if another block came first
   */
  async claim(writer: string = this.process, schema?: WrittenSchema): Promise<void> {
    const previous = this.writer;
    if (schema !== undefined) await this.saveSchema(schema);
    const address = writer === ANY_PROCESS ? undefined : this.#member.address;
    await this.#put({ writer, address, ...(schema && { schema: schema.fingerprint }) });
    // The previous writer's heartbeat does no harm if removing it fails.
    if (previous !== writer && previous !== '') void this.endHeartbeat(previous).catch(this.report);
  }

  /**
   * Appends a block without content. When it is in the log, this process knows of all blocks that were appended before
   * the call.
   */
  async appendMarker(): Promise<void> {
    await this.#put(MARKER);
  }

  /** Advances `newest` to the next block. Call after this process has read the block's entries. */
  accept(block: Block): void {
    if (block.index !== (this.newest?.index ?? 0) + 1 || (this.newest && !follows(block, this.newest))) return;
    if (block.process === this.process) this.#indexUpdater?.onAppended(block, this.newest!);
    this.newest = block;
    this.erasure = Math.max(this.erasure, block.erasure ?? 0);
    this.onAccepted(block);
  }

  /** Returns a new reader positioned at the newest block, without advancing this one. */
  async latest(): Promise<BlockReader> {
    const reader = new BlockLog(this.#store, this.#member);
    reader.newest = this.newest;
    await reader.refresh();
    return reader;
  }

  async begin({ lineage, offset, snapshot }: LogStart): Promise<void> {
    this.#checkOpen();
    const generation = platform.lineage();
    await this.shelf.saveFirst(generation, offset, snapshot);
    for (;;) {
      const start = (this.newest?.index ?? 0) + 1;
      try {
        await this.#put({ lineage, generation, start, head: offset, schema: undefined });
        break;
      } catch (error) {
        if (!(error instanceof LogMoved) || this.isOutdated) throw error;
        const { newest } = await this.latest();
        // Do not retry after a new epoch or an erasure, which may have deleted the snapshot saved above.
        if ((newest?.epoch ?? 0) !== this.epoch || (newest?.erasure ?? 0) !== this.erasure) throw error;
        const mayWrite = newest?.writer === this.process || newest?.writer === ANY_PROCESS;
        // The reset also replaces batches that other processes just appended, unless the caller saw an empty log.
        if (!mayWrite || (this.head === 0 && newest.head > 0)) throw error;
        this.newest = newest;
      }
    }
    try {
      await this.#store.truncate(this.newest!.index);
      await this.shelf.deleteOthers();
      await this.findFloor();
    } catch (cause) {
      // Throw `OutcomeUnknown`: after any other error code, the caller would keep using the state of the old log.
      throw new MemoirError('OutcomeUnknown', 'the log was restored, but its old blocks may remain', { cause });
    }
  }

  /**
   * The index of the last block that any process has appended before this call, if the database can tell. Also verifies
   * that the log has not lost its end.
   */
  async lastIndex(): Promise<number | undefined> {
    if (!this.#store.isLinearizable) return undefined;
    const [{ last }] = await Promise.all([this.#store.range(), this.verify()]);
    return last;
  }

  /** Writes the heartbeat of a process: by default, of the current writer. */
  async sendHeartbeat(process = this.writer): Promise<void> {
    if (this.isSilent) return;
    const { name, value } = this.nextHeartbeat(process);
    await this.#store.put(name, value);
  }

  /** Describes the `put` that writes the next heartbeat, without executing it. */
  nextHeartbeat(process = this.writer): IdleCall & { readonly kind: 'put' } {
    this.#hasHeartbeat ||= process === this.process;
    return { kind: 'put', name: heartbeatName(process), value: encoder.encode(platform.lineage()) };
  }

  /** The last heartbeat of a process. Each one is different. */
  async readHeartbeat(process = this.writer): Promise<string> {
    return new TextDecoder().decode(await this.#store.get(heartbeatName(process)));
  }

  /** Removes the heartbeat of a process that has ended. */
  async endHeartbeat(process: string): Promise<void> {
    const name = heartbeatName(process);
    await (this.#store.discard?.(name) ?? this.#store.delete(name));
  }

  /** Asks the processes that append to let this one append, too. */
  async askForTurn(reservedMs = 0): Promise<void> {
    await this.#store.put(TURN, encodeTurnRequest(this.process, reservedMs));
  }

  async readTurnRequest(): Promise<TurnRequest | undefined> {
    return decodeTurnRequest(await this.#store.get(TURN));
  }

  onFailure(): void {
    // A block is durable before its append resolves, so nothing can be lost later.
  }

  /** Stops retrying appends whose response is lost, so that callers do not hang while the database is down. */
  stopRepeating(): void {
    this.#appender.stopRepeating();
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#indexUpdater?.stop();
    this.stopRepeating();
    try {
      // If resigning fails, other processes notice that the heartbeats have stopped.
      await this.resign().catch(() => undefined);
    } finally {
      await this.#store.close();
    }
  }

  /** Lets another process write, if this one is the only writer. @throws (rejects) `Conflict` as `claim` does */
  async resign(): Promise<void> {
    if (this.writer !== this.process) return;
    await this.#put({ writer: '', address: undefined });
    // The next writer does not learn who its predecessor was, so nobody else would remove this heartbeat.
    if (this.#hasHeartbeat) await this.endHeartbeat(this.process);
  }

  /** As many bodies as fit into a block; at least one. */
  #groupFrom(bodies: readonly Uint8Array[], from: number): readonly Uint8Array[] {
    let to = from;
    for (let room = this.caps.bodyBytesMax; to < bodies.length; to++) {
      room -= bodies[to]!.length + 8;
      if (room < 0 && to > from) break;
    }
    return bodies.slice(from, to);
  }

  /** Appends the next block, which continues the newest one. @throws (rejects) `LogMoved` */
  async #put(changes: BlockChanges, send?: SendBlock): Promise<void> {
    for (;;) {
      const { newest } = this;
      if (this.isOutdated) throw new LogMoved(newest!.index + 1);
      try {
        const location = nextLocation(newest, this.#location);
        const copy = newest === undefined ? copyChanges(this.#store, newest, location) : undefined;
        const header = { ...copy, ...changes, ...location, retain: this.retention.text };
        const start = platform.elapsed();
        const { block, isOwn } = await this.#appender.append(newest, header, send);
        const isConflict = !isOwn && !isMarker(block, newest);
        if (!isOwn && (!isConflict || changes === MARKER)) this.onMarkerLoss(platform.elapsed() - start);
        if (isConflict) throw new LogMoved(block.index);
        this.accept(block);
        if (isOwn) return this.retention.onStored();
      } catch (error) {
        if (!isLineageChanged(error)) throw error;
        if (this.newest === newest) this.markOutdated(error);
        throw new LogMoved(newest!.index + 1);
      }
    }
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new MemoirError('LogRefused', 'the log is closed');
  }
}

function isLineageChanged(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'LineageChanged';
}

function heartbeatName(writer: string): string {
  return `heartbeats/${writer === ANY_PROCESS ? 'any' : writer}`;
}
