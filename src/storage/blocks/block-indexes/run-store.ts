import { concatBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { isLost } from '../block-chain.js';
import type { BlockStore, Slice } from '../block-store.js';
import { unlessErased, type ValueWriter } from '../erasure-fence.js';
import { PARTS } from '../large-values.js';
import { sliceValues } from '../slices.js';
import { readChecked, writeChecked, type ByteRange } from './pages.js';
import { RUN_SIZES } from './run-sizes.js';
import { lastBlockOf, UnreadableRuns, type Run } from './run.js';

/**
 * Indexes contain hashes of values, so an erasure must remove them. They are stored under `PARTS`, because every memoir
 * version deletes unreferenced parts when it erases. `deleteAbandoned` skips them, as their names have no timestamp.
 */
const INDEXES = `${PARTS}index/`;

/** The maximum number of writes per transaction. A long one delays erasures, and appends on a one-connection pool. */
const WRITES_AT_ONCE = 8;

export interface PageRange extends ByteRange {
  readonly run: Run;
}

/** Identifies an index: the version of the log that it covers, and the id of its `KeySource`. */
export interface IndexIdentity {
  readonly generation: string;
  readonly erasure: number;
  readonly source: string;
}

/** Stores the runs of one index as values: the pages in chunks, and then a header, which makes the run visible. */
export class RunStore {
  readonly #store: BlockStore;
  readonly #erasure: number;
  readonly #folder: string;
  readonly #headers: string;
  readonly #chunks: string;

  constructor(store: BlockStore, { generation, erasure, source }: IndexIdentity) {
    this.#store = store;
    this.#erasure = erasure;
    this.#folder = `${INDEXES}${generation}.${erasure}.${source}/`;
    this.#headers = `${this.#folder}runs/`;
    this.#chunks = `${this.#folder}pages/`;
  }

  /** The maximum number of postings in a run. The header takes 0.25 bytes per posting, and must fit in one value. */
  get postingsMax(): number {
    return Math.min(RUN_SIZES.postings, this.#store.bytesMax);
  }

  async list(): Promise<readonly string[]> {
    return (await this.#store.list(this.#headers)).map((name) => name.slice(this.#headers.length));
  }

  /** Undefined if the run is gone or damaged, or if it indexes blocks that the database has lost. */
  async open(name: string): Promise<Run | undefined> {
    const header = await this.#store.get(this.#headers + name);
    const run = header && decodeHeader(header);
    return run === undefined || (await isLost(this.#store, { index: run.last, id: run.lastId })) ? undefined : run;
  }

  /** The bytes of each range, with one request if the database can do that. @throws (rejects) `UnreadableRuns` */
  async read(ranges: readonly PageRange[]): Promise<readonly Uint8Array[]> {
    const wanted = ranges.map((range) => this.#piecesOf(range));
    const slices = wanted.flat().filter((piece) => 'key' in piece);
    const stored = (await sliceValues(this.#store, slices)).values();
    const found = wanted.map((pieces) =>
      concatBytes(pieces.map((piece) => ('key' in piece ? (stored.next().value ?? []) : piece))),
    );
    const incomplete = ranges.filter(({ start, end }, i) => found[i]!.length !== end - start);
    if (incomplete.length > 0) throw new UnreadableRuns(incomplete.map(({ run }) => run));
    return found;
  }

  /** Moves the pages of a run from memory to the database. @throws (rejects) `LogMoved` after an erasure */
  async save(run: Run): Promise<void> {
    const { name, pages } = run;
    if (!(pages instanceof Uint8Array)) return;
    const chunkBytes = Math.min(RUN_SIZES.chunkBytes, this.#store.bytesMax);
    const values: [string, Uint8Array][] = [];
    for (let at = 0; at < pages.length; at += chunkBytes)
      values.push([this.#chunkName(name, at / chunkBytes), pages.slice(at, at + chunkBytes)]);
    values.push([this.#headers + name, encodeHeader({ ...run, pages: { chunkBytes } })]);
    await this.#write(values, (to, value) => to.put(...value));
    run.pages = { chunkBytes };
  }

  /** Removes all runs that end at or before block `last`, except `runs`. Includes partly written runs. */
  async keepOnly(runs: readonly Run[], last: number): Promise<void> {
    const kept = new Set(runs.map(({ name }) => name));
    for (const folder of [this.#headers, this.#chunks]) {
      const obsolete = (await this.#store.list(folder)).filter((value) => {
        const name = value.slice(folder.length).split('/')[0]!;
        return !kept.has(name) && lastBlockOf(name) <= last;
      });
      await this.#write(obsolete, (to, name) => to.delete(name));
    }
  }

  /** Removes all other indexes of the log: those from before a restore, and those of other migration steps. */
  async removeOthers(kept: readonly RunStore[]): Promise<void> {
    const names = await this.#store.list(INDEXES);
    const others = names.filter((name) => !kept.some((one) => name.startsWith(one.#folder)));
    await this.#write(others, (to, name) => to.delete(name));
  }

  /** The bytes of a range if they are in memory, or else the slices of the chunks that have them. */
  #piecesOf({ run: { name, pages }, start, end }: PageRange): readonly (Uint8Array | Slice<string>)[] {
    if (pages instanceof Uint8Array) return [pages.subarray(start, end)];
    const slices: Slice<string>[] = [];
    for (let next = start; next < end;) {
      const at = next % pages.chunkBytes;
      const length = Math.min(end - next, pages.chunkBytes - at);
      slices.push({ key: this.#chunkName(name, Math.floor(next / pages.chunkBytes)), at, length });
      next += length;
    }
    return slices;
  }

  #chunkName(run: string, chunk: number): string {
    return `${this.#chunks}${run}/${chunk}`;
  }

  async #write<A>(items: readonly A[], write: (to: ValueWriter, item: A) => Promise<void>): Promise<void> {
    for (let from = 0; from < items.length; from += WRITES_AT_ONCE) {
      await unlessErased(this.#store, this.#erasure, async (to) => {
        for (const item of items.slice(from, from + WRITES_AT_ONCE)) await write(to, item);
      });
    }
  }
}

function encodeHeader({ directory, ...rest }: Run): Uint8Array {
  const content = new ByteWriter();
  content.string(JSON.stringify(rest));
  for (const number of directory) content.long(number);
  const header = new ByteWriter();
  writeChecked(header, content);
  return header.bytes.slice(0, header.at);
}

/** Decodes the header of a run. Returns undefined if the header is damaged. */
function decodeHeader(bytes: Uint8Array): Run | undefined {
  try {
    const content = readChecked(new ByteReader(bytes));
    const rest = JSON.parse(content.string()) as Omit<Run, 'directory'>;
    const directory: number[] = [];
    while (!content.done) directory.push(content.long());
    return { ...rest, directory };
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}
