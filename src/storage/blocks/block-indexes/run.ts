import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { ValueError } from '../../../codecs/bytes/value-error.js';
import { postingsIn, type Directory, type PageWriter, type Posting } from './pages.js';

/** The consecutive blocks that a run indexes. */
export interface RunExtent {
  /** The indexes of the first and the last block. */
  readonly first: number;
  readonly last: number;
  /** The id of the last block. The run is valid as long as the log has that block. */
  readonly lastId: string;
  /** The offsets of the first and the last entry. */
  readonly from: number;
  readonly to: number;
  /** The fingerprints of the schemas of the entries. */
  readonly schemas: readonly string[];
}

/** An immutable part of an index: the postings of some blocks, sorted by key. */
export interface Run extends RunExtent {
  /** The name follows from the content, so processes that build the same run store the same values. */
  readonly name: string;
  /** How often its postings were merged. */
  readonly level: number;
  readonly postings: number;
  readonly directory: Directory;
  /** The run's pages until they are stored; afterwards, the size of the chunks that hold them. */
  pages: Uint8Array | { readonly chunkBytes: number };
}

/** The stored pages of some runs are gone or damaged. Usually, another process has merged them. */
export class UnreadableRuns extends Error {
  constructor(readonly runs: readonly Run[]) {
    super(`the index runs ${runs.map(({ name }) => name).join(', ')} cannot be read`);
  }
}

export function finishRun(extent: RunExtent, level: number, writer: PageWriter): Run {
  const content = writer.finish();
  // Hash only the page checksums: a CRC over pages that end with their own CRCs would not depend on their content.
  const { pages, directory } = content;
  let checksum = 0;
  for (let i = 2; i < directory.length; i += 3) checksum = crc32c(pages, directory[i]! - 4, directory[i], checksum);
  return { ...extent, ...content, level, name: `${extent.first}-${extent.last}-${checksum}` };
}

/** Parses the index of a run's last block from the run's name. */
export function lastBlockOf(name: string): number {
  return Number(name.split('-')[1]);
}

/** @throws `UnreadableRuns` */
export function* postingsOf(run: Run, pages: Uint8Array): Generator<Posting, undefined> {
  try {
    yield* postingsIn(pages, run.schemas);
  } catch (error) {
    throw error instanceof ValueError ? new UnreadableRuns([run]) : error;
  }
}

/** Selects runs that cover the blocks from `first` up to the first gap. Omits runs contained in other runs. */
export function coverFrom(first: number, runs: Iterable<Run>): readonly Run[] {
  const cover: Run[] = [];
  for (const run of [...runs].sort((a, b) => a.first - b.first || b.last - a.last)) {
    const next = (cover.at(-1)?.last ?? first - 1) + 1;
    if (run.first > next) break;
    if (run.last >= next) cover.push(run);
  }
  return cover;
}
