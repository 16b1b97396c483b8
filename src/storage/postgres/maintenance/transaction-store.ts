import { MemoirError } from '../../../platform/errors.js';
import { isCompacted } from '../../../log/position.js';
import type { BlockStore } from '../../blocks/block-store.js';
import { HEADER_BYTES_MAX } from '../../blocks/block.js';
import type { SetReleases } from '../../file/backup/set-releases.js';
import { BODY_BYTES_MAX } from '../../../log/format/frame.js';
import { LogStatements, type LogPlace } from '../log-statements.js';
import type { Query } from '../postgres-client.js';
import { BYTES_MAX } from '../postgres-options.js';
import { channelOf, tablesIn } from '../postgres-tables.js';

/** Identifies a log within a database. */
export interface LogName {
  readonly schema: string;
  readonly name: string;
}

export function placeOf({ schema, name }: LogName): LogPlace {
  const tables = tablesIn(schema);
  return { ...tables, name, channel: channelOf(tables, name), sender: '' };
}

/** A log within one transaction of PostgreSQL, in which no other process changes it. */
export class TransactionStore extends LogStatements implements BlockStore {
  readonly bytesMax = BYTES_MAX;
  /** A restore does not know the options of the program, so it takes every batch that a backup can hold. */
  readonly rebuildBytesMax = BODY_BYTES_MAX + HEADER_BYTES_MAX;
  readonly durability = 'memory';
  readonly isLinearizable = true;
  readonly #query: Query;
  readonly #place: LogPlace;

  constructor(query: Query, place: LogPlace) {
    super(query, place);
    this.#query = query;
    this.#place = place;
  }

  async *read(from: number, to: number): AsyncGenerator<Uint8Array> {
    for (let next = from; next <= to;) {
      const blocks = await this.#blocksFrom(next, to);
      yield* blocks;
      next += blocks.length;
    }
  }

  async *follow(from: number): AsyncGenerator<Uint8Array> {
    yield* this.read(from, (await this.range()).last);
  }

  truncate(before: number): Promise<void> {
    return this.remove(before);
  }

  /** The size of all blocks and values, before PostgreSQL compresses them. */
  async size(): Promise<number> {
    const { blocks, values, name } = this.#place;
    const [row] = await this.#query(
      `select (select sum(length(block)) from ${blocks} where log = $1),
        (select sum(length(value)) from ${values} where log = $1)`,
      [name],
    );
    return Number(row![0]) + Number(row![1]);
  }

  /** The releases of this tenant's set of stores. Undefined unless the log has a tenant's name, `<set>/<id>`. */
  async releasesOfSet(): Promise<SetReleases | undefined> {
    const { values, name } = this.#place;
    const set = /^(.+)\/[\da-f]{32}$/.exec(name)?.[1];
    if (set === undefined) return undefined;
    const select = `select name, convert_from(value, 'UTF8') from ${values} where log = $1`;
    const rows = await this.#query(select, [`${set}/releases`]);
    return Object.fromEntries(rows.map(([number, text]) => [number!, text!]));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Returns at least one block. Nobody compacts the log meanwhile, so a missing block is damage. */
  async #blocksFrom(from: number, to: number): Promise<readonly Uint8Array[]> {
    try {
      const { blocks } = await this.page(from, to);
      if (blocks.length > 0) return blocks;
    } catch (error) {
      if (!isCompacted(error)) throw error;
    }
    throw new MemoirError('Damaged', `block ${from} is missing from ${this.#place.blocks}`);
  }
}
