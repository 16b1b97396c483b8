import type { BlockRange, ExpectedBlock } from '../blocks/block-store.js';
import { bytesOf, type LogPlace } from './log-statements.js';
import { DATABASE_OID, timelineOf } from './postgres-timeline.js';
import type { PostgresClient, Row } from './postgres-client.js';

/** The most blocks and values that are loaded, and the most bytes of each kind. */
const BLOCKS_MAX = 500;
const VALUES_MAX = 200;
const BYTES_MAX = 2 ** 18;

/**
 * A consistent prefetch of the data needed to open a small log: its first block, its newest blocks and its smallest
 * values. The methods return undefined for anything that was not loaded.
 */
export class PreloadedLog {
  readonly timeline: string;
  readonly databaseId: string;
  readonly range: BlockRange;
  /** In base64; null for those that are too large. */
  readonly #blocks: ReadonlyMap<number, string | null | undefined>;
  readonly #values: ReadonlyMap<string, string | null | undefined>;

  private constructor(rows: readonly Row[]) {
    const rowsOf = (wanted: string): readonly Row[] => rows.filter(([kind]) => kind === wanted);
    this.timeline = rowsOf('timeline')[0]![1]!;
    this.databaseId = rowsOf('timeline')[0]![2]!;
    this.#blocks = new Map(rowsOf('block').map(([, index, block]) => [Number(index), block]));
    this.#values = new Map(rowsOf('value').map(([, name, value]) => [name!, value]));
    const indexes = [...this.#blocks.keys()];
    this.range = { first: indexes.length === 0 ? 1 : Math.min(...indexes), last: Math.max(0, ...indexes) };
  }

  /** Loads everything in one statement, so that it comes from one snapshot: see "Read Committed" in the manual. */
  static async read(client: PostgresClient, { blocks, values, name }: LogPlace): Promise<PreloadedLog> {
    const ifRoom = (size: string, column: string): string =>
      `case when ${size} <= ${BYTES_MAX} then encode(${column}, 'base64') end`;
    const rows = await client.query(
      `select 'timeline', ${timelineOf('$2')}, ${DATABASE_OID}
      union all select 'block', index::text, ${ifRoom('sum(length(block)) over (order by index desc)', 'block')}
        from (select index, block from ${blocks} where log = $1 order by index desc limit ${BLOCKS_MAX}) newest
      union all select 'block', index::text, ${ifRoom('length(block)', 'block')}
        from (select index, block from ${blocks} where log = $1 order by index limit 1) oldest
      union all select 'value', name, ${ifRoom('sum(length(value)) over (order by length(value))', 'value')}
        from (select name, value from ${values} where log = $1 order by name limit ${VALUES_MAX}) named`,
      [name, blocks],
    );
    return new PreloadedLog(rows);
  }

  block(index: number): Uint8Array | undefined {
    const block = this.#blocks.get(index);
    return typeof block === 'string' ? bytesOf(block) : undefined;
  }

  matches(index: number, { prefix, timeline = this.timeline }: ExpectedBlock): boolean | undefined {
    const block = this.block(index);
    return block && timeline === this.timeline && Buffer.compare(block.subarray(0, prefix.length), prefix) === 0;
  }

  /** False if there is no such value. */
  get(name: string): Uint8Array | false | undefined {
    const value = this.#values.get(name);
    if (typeof value === 'string') return bytesOf(value);
    return value === undefined && this.#hasAllNames ? false : undefined;
  }

  list(prefix: string): readonly string[] | undefined {
    return this.#hasAllNames ? [...this.#values.keys()].filter((name) => name.startsWith(prefix)).sort() : undefined;
  }

  get #hasAllNames(): boolean {
    return this.#values.size < VALUES_MAX;
  }
}
