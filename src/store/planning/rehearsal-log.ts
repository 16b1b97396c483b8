import type {
  ByteLog,
  FollowedLog,
  LogEntry,
  LogCaps,
  ReadableLog,
  SnapshotStore,
  WrittenSchema,
} from '../../log/byte-log.js';
import { BODY_BYTES_MAX } from '../../log/format/frame.js';
import type { IndexableLog, SchemaRange } from '../../log/stored/indexed-log.js';
import { MemoirError } from '../../platform/errors.js';

const nothing = (): Promise<void> => Promise.resolve();

/** A read-only view of a log at one moment, plus appended entries, which are kept only in memory. */
export class RehearsalLog implements ByteLog {
  readonly caps: LogCaps;
  readonly lineage: string;
  readonly shelf: SnapshotStore;
  readonly newestSchema?: () => Promise<WrittenSchema | undefined>;
  readonly schemas?: () => readonly SchemaRange[];
  readonly #source: ReadableLog;
  /** The head of the source. */
  readonly #base: number;
  readonly #appended: LogEntry[] = [];

  constructor(source: FollowedLog & IndexableLog) {
    const { shelf } = source;
    this.caps = { bodyBytesMax: BODY_BYTES_MAX, ...source.caps, durability: 'memory' };
    this.lineage = source.lineage;
    this.#source = source;
    this.#base = source.head;
    this.shelf = {
      list: async () => (await shelf.list()).filter((offset) => offset <= this.#base),
      open: (offset) => shelf.open(offset),
      save: nothing,
      prune: nothing,
      setAside: nothing,
      dropAfter: nothing,
    };
    if (source.newestSchema !== undefined) this.newestSchema = () => source.newestSchema!();
    if (source.schemas !== undefined) this.schemas = () => source.schemas!();
  }

  get floor(): number {
    return this.#source.floor;
  }

  get compactedBefore(): number | undefined {
    return this.#source.compactedBefore;
  }

  get head(): number {
    return this.#base + this.#appended.length;
  }

  async *read(from: number, to = this.head): AsyncGenerator<LogEntry, void, undefined> {
    if (from <= Math.min(to, this.#base)) yield* this.#source.read(from, Math.min(to, this.#base));
    yield* this.#appended.filter(({ offset }) => offset >= from && offset <= to);
  }

  append(bodies: readonly Uint8Array[], schema: WrittenSchema): Promise<void> {
    for (const body of bodies) this.#appended.push({ offset: this.head + 1, body, schema });
    return Promise.resolve();
  }

  begin(): Promise<void> {
    return Promise.reject(new MemoirError('LogRefused', 'a dry run cannot replace the contents of the log'));
  }

  readonly compact = nothing;
  readonly close = nothing;

  onFailure(): void {
    // Appends to memory cannot fail.
  }
}
