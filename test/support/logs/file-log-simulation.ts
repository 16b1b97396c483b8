import { equalBytes } from '../../../src/codecs/bytes/byte-arrays.js';
import type { FileLogOptions } from '../../../src/entries/log-file.js';
import { MemoirError } from '../../../src/platform/errors.js';
import type { ByteLog, LogEntry } from '../../../src/log/byte-log.js';
import { collect } from '../async/async-iterables.js';
import { bodyOf, schemaOf } from './byte-log-contract.js';
import type { SimulatedDisk } from './simulated-disk.js';
import { SimulatedHost } from './simulated-host.js';
import { snapshotBytes } from './snapshot-bytes.js';

// Runs a program's actions on a file log whose disk crashes or fails at some call. Then another process opens the log
// from what remains on the disk. It must find
// - all entries that were acknowledged or read, if appends are synced at once,
// - only a prefix of the submitted entries, byte for byte, and no refused ones,
// - complete snapshots,
// - another lineage if entries that were visible may be lost,
// and it must be able to append.

/** An action of the program. `kill` ends the process without closing the log. */
export type Action =
  | { readonly do: 'open' | 'close' | 'kill' | 'fire timers' }
  | { readonly do: 'append'; readonly count: number; readonly schema?: string }
  | { readonly do: 'save' }
  | { readonly do: 'compact' | 'prune'; readonly before: number }
  | { readonly do: 'reset'; readonly offset: number };

async function* oneChunk(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  await Promise.resolve();
  yield bytes;
}

/** What the log must contain, and what it may contain. */
interface ExpectedLog {
  /** By offset, the body that was last submitted. */
  readonly submitted: Map<number, Uint8Array>;
  readonly snapshots: Map<number, { readonly bytes: Uint8Array; isSaved: boolean }>;
  /** The offset that the log was created or reset at. */
  readonly start: number;
  /** The newest entry that was acknowledged or read. */
  acknowledged: number;
  /** The newest entry that may be in the log. */
  possible: number;
  floorMax: number;
  lineage: string | undefined;
}

function logFrom(start: number, lineage: string | undefined): ExpectedLog {
  const [submitted, snapshots] = [new Map(), new Map()];
  return { submitted, snapshots, start, acknowledged: start, possible: start, floorMax: start + 1, lineage };
}

function copyOf(log: ExpectedLog): ExpectedLog {
  const snapshots = new Map([...log.snapshots].map(([offset, snapshot]) => [offset, { ...snapshot }]));
  return { ...log, submitted: new Map(log.submitted), snapshots };
}

/** With `isSync`, entries are appended by `appendSync`. */
export type SimulationOptions = Partial<FileLogOptions> & { readonly isSync?: boolean };

export class FileLogSimulation {
  readonly #host: SimulatedHost;
  readonly #options: Partial<FileLogOptions>;
  readonly #isSync: boolean;
  /** Whether acknowledged entries must survive any crash. */
  readonly #isDurable: boolean;
  #disk: SimulatedDisk;
  #log: ByteLog | undefined;
  #expected: ExpectedLog = logFrom(0, undefined);
  /** After a reset with an unknown outcome: what the log contains if the reset took effect. */
  #afterReset: ExpectedLog | undefined;
  #attempts = 0;
  #lastError: unknown;

  constructor(
    disk: SimulatedDisk,
    { isSync = false, ...options }: SimulationOptions = {},
    isDurable = (options.fsync ?? 'always') === 'always',
    host = new SimulatedHost(),
  ) {
    this.#host = host;
    this.#disk = disk;
    this.#options = options;
    this.#isSync = isSync;
    this.#isDurable = isDurable;
  }

  /** A copy that can continue on another disk. */
  copy(): FileLogSimulation {
    const copy = new FileLogSimulation(
      this.#disk,
      { ...this.#options, isSync: this.#isSync },
      this.#isDurable,
      this.#host,
    );
    copy.#expected = copyOf(this.#expected);
    copy.#afterReset = this.#afterReset && copyOf(this.#afterReset);
    copy.#attempts = this.#attempts;
    return copy;
  }

  /** Runs the actions until the machine crashes. */
  async run(actions: readonly Action[]): Promise<void> {
    for (const action of actions) {
      if (this.#disk.isDown) return;
      await this.#run(action);
    }
  }

  /** Starts another process that uses this disk. */
  restart(disk: SimulatedDisk): void {
    this.#disk = disk;
    this.#log = undefined;
    this.#host.kill();
  }

  /** Opens the log in another process, checks its content, and appends to it. */
  async check(disk: SimulatedDisk): Promise<void> {
    this.restart(disk);
    await this.#open();
    if (this.#log === undefined) throw new Error(`the log cannot be opened: ${String(this.#lastError)}`);
    await this.#run({ do: 'append', count: 2 });
    await this.#run({ do: 'close' });
    const report = await this.#host.plan(disk, this.#options).verify();
    if (!report.isWhole || !report.isClean) throw new Error(`verify reports damage: ${JSON.stringify(report)}`);
    await this.#open();
    await this.#run({ do: 'close' });
    const temporary = disk.paths.filter((path) => path.endsWith('.tmp'));
    if (temporary.length > 0) throw new Error(`temporary files remain: ${temporary.join(', ')}`);
  }

  async #run(action: Action): Promise<void> {
    if (action.do === 'kill') {
      this.#host.kill();
      this.#log = undefined;
      return;
    }
    if (action.do === 'open') return await this.#open();
    if (action.do === 'fire timers') this.#host.fireTimers();
    if (this.#log === undefined) await this.#open();
    const log = this.#log;
    if (log === undefined) return;
    if (action.do === 'append') return await this.#append(log, action.count, action.schema ?? 'a');
    if (action.do === 'reset') return await this.#reset(log, action.offset);
    if (action.do === 'close') this.#log = undefined;
    await this.#allowMemoirError(async () => {
      if (action.do === 'close') await log.close();
      if (action.do === 'save') await this.#save(log);
      if (action.do === 'prune') await this.#prune(log, action.before);
      if (action.do === 'compact') {
        this.#expected.floorMax = Math.max(this.#expected.floorMax, action.before);
        await log.compact(action.before);
      }
    });
  }

  /** Opens the log and checks its content. Tries again if that fails. */
  async #open(): Promise<void> {
    if (this.#log !== undefined) await this.#allowMemoirError(() => this.#log!.close());
    this.#log = undefined;
    for (let attempt = 0; attempt < 2 && !this.#isOpen() && !this.#disk.isDown; attempt++) {
      await this.#allowMemoirError(async () => {
        const log = await this.#host.fireTimersUntil(this.#host.plan(this.#disk, this.#options).open());
        this.#log = log;
        if (this.#afterReset?.lineage === log.lineage) this.#expected = this.#afterReset;
        this.#afterReset = undefined;
        if (this.#expected.acknowledged === 0) this.#expected.lineage = log.lineage;
        await this.#checkContent(log, await this.#entries(log));
      });
    }
  }

  #isOpen(): boolean {
    return this.#log !== undefined;
  }

  /** Reads the log, and again if a read fails. */
  async #entries(log: ByteLog): Promise<LogEntry[]> {
    try {
      return await collect(log.read(log.floor));
    } catch (error) {
      if (this.#disk.isDown || !(error instanceof MemoirError)) throw error;
      return await collect(log.read(log.floor));
    }
  }

  async #checkContent(log: ByteLog, entries: readonly LogEntry[]): Promise<void> {
    const { head, floor, lineage } = log;
    const expected = this.#expected;
    const { acknowledged, possible } = expected;
    const check = (holds: boolean, problem: string) => {
      if (holds) return;
      throw new Error(`${problem}: floor ${floor}, head ${head}; acknowledged ${acknowledged}, possible ${possible}`);
    };
    if (this.#isDurable) check(head >= acknowledged, 'acknowledged entries are lost');
    if (this.#isDurable && acknowledged > 0)
      check(lineage === expected.lineage, 'the lineage changed, but no entry was lost');
    if (head < acknowledged) check(lineage !== expected.lineage, 'entries are lost, but the lineage is the same');
    check(head <= possible, 'the log has refused entries');
    check(floor > expected.start, 'the log has entries from before its reset');
    check(floor <= expected.floorMax && floor <= head + 1, 'too many entries were compacted');
    check(entries.length === head - floor + 1, 'entries are missing');
    for (const [i, { offset, body }] of entries.entries()) {
      check(offset === floor + i, 'entries are out of order');
      check(equalBytes(body, expected.submitted.get(offset)!), `entry ${offset} differs from what was submitted`);
    }
    await this.#checkSnapshots(log);
    expected.acknowledged = head;
    expected.possible = head;
    expected.lineage = lineage;
  }

  async #checkSnapshots(log: ByteLog): Promise<void> {
    const offsets = await log.shelf.list();
    for (const offset of offsets) {
      const { bytes } = this.#expected.snapshots.get(offset)!;
      // One read may return a wrong bit, which the reader of a snapshot detects; the bytes on the disk must be right.
      const isEqual = equalBytes(await log.shelf.open(offset), bytes);
      if (!isEqual && !equalBytes(await log.shelf.open(offset), bytes))
        throw new Error(`snapshot ${offset} differs from what was saved`);
      if (offset > log.head) throw new Error(`snapshot ${offset} is newer than the head of the log, ${log.head}`);
    }
    for (const [offset, { isSaved }] of this.#expected.snapshots)
      if (isSaved && !offsets.includes(offset)) throw new Error(`snapshot ${offset} is lost`);
  }

  async #append(log: ByteLog, count: number, schema: string): Promise<void> {
    const { head } = log;
    const text = `attempt ${++this.#attempts}`;
    const bodies = Array.from({ length: count }, (_, i) =>
      bodyOf(head + 1 + i, `${text}, ${i}`.repeat(1 + (i % 2) * 4)),
    );
    for (const [i, body] of bodies.entries()) this.#expected.submitted.set(head + 1 + i, body);
    this.#expected.possible = head + count;
    try {
      if (this.#isSync) log.appendSync!(bodies, schemaOf(schema));
      else await log.append(bodies, schemaOf(schema));
    } catch (error) {
      if (this.#disk.isDown) return;
      const { code } = error as MemoirError;
      if (code === 'LogRefused') this.#expected.possible = head;
      else if (code !== 'OutcomeUnknown') throw error;
      await this.#checkFailed(log);
      this.#host.kill();
      this.#log = undefined;
      await this.#open();
      return;
    }
    this.#expected.acknowledged = log.head;
  }

  /** A log that failed must refuse appends, and must remain readable. */
  async #checkFailed(log: ByteLog): Promise<void> {
    const { head } = log;
    const error = await log.append([bodyOf(head + 1)], schemaOf('a')).catch((reason: unknown) => reason);
    if ((error as MemoirError | undefined)?.code !== 'LogRefused') throw new Error('a failed log accepts an append');
    const { length } = await this.#entries(log);
    if (length !== head - log.floor + 1) throw new Error('a failed log cannot be read');
  }

  async #reset(log: ByteLog, offset: number): Promise<void> {
    const next = logFrom(offset, `reset ${++this.#attempts}`);
    const bytes = snapshotBytes(offset, next.lineage);
    next.snapshots.set(offset, { bytes, isSaved: true });
    try {
      await log.begin({ lineage: next.lineage!, offset, snapshot: oneChunk(bytes) });
    } catch (error) {
      this.#lastError = error;
      const { code } = error as MemoirError;
      if (!this.#disk.isDown && code === 'LogRefused') return;
      this.#afterReset = next;
      if (this.#disk.isDown) return;
      if (code !== 'OutcomeUnknown') throw error;
      await this.#checkUnknownReset(log);
      this.#host.kill();
      this.#log = undefined;
      return await this.#open();
    }
    this.#expected = next;
    await this.#allowMemoirError(async () => this.#checkContent(log, await this.#entries(log)));
  }

  /** After a reset with an unknown outcome, a log must refuse all writes: they might mix with the new content. */
  async #checkUnknownReset(log: ByteLog): Promise<void> {
    const append = log.append([bodyOf(log.head + 1)], schemaOf('a'));
    for (const write of [append, log.shelf.save(log.head, oneChunk(new Uint8Array(1))), log.compact(log.head)]) {
      const code = await write.then(
        () => undefined,
        (error: unknown) => (error as MemoirError).code,
      );
      if (code !== 'LogRefused') throw new Error(`a write after an unknown reset must be refused, got ${String(code)}`);
    }
  }

  async #save(log: ByteLog): Promise<void> {
    const { head } = log;
    if (head === 0) return;
    const before = this.#expected.snapshots.get(head);
    const bytes = before?.bytes ?? snapshotBytes(head);
    const snapshot = { bytes, isSaved: before?.isSaved ?? false };
    this.#expected.snapshots.set(head, snapshot);
    await log.shelf.save(head, oneChunk(bytes));
    snapshot.isSaved = true;
  }

  async #prune(log: ByteLog, before: number): Promise<void> {
    for (const [offset, snapshot] of this.#expected.snapshots) if (offset < before) snapshot.isSaved = false;
    await log.shelf.prune(before, 0);
  }

  /** Rethrows unexpected errors: a call may fail with a MemoirError, or in any way after a crash. */
  async #allowMemoirError(call: () => Promise<void>): Promise<void> {
    try {
      await call();
    } catch (error) {
      this.#lastError = error;
      if (!this.#disk.isDown && !(error instanceof MemoirError)) throw error;
    }
  }
}
