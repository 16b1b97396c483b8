import type { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { outdatedError } from './refusals.js';

interface Range {
  readonly from: number;
  /** Infinity while the projection is still stale. */
  to: number;
}

interface Ranges {
  readonly tables: ReadonlyMap<string, unknown>;
  /** Ascending. */
  readonly list: Range[];
}

/** The offsets at which this process must not read a projection, because it was not rebuilt yet. */
export class StaleRanges {
  readonly #byProjection = new Map<string, Ranges>();

  get hasOpenRange(): boolean {
    for (const { list } of this.#byProjection.values()) if (list.at(-1)!.to === Infinity) return true;
    return false;
  }

  /** Records whether a projection is stale from an offset on. */
  set({ name, tables }: ProjectionDefinition, offset: number, isStale: boolean): void {
    const list = this.#byProjection.get(name)?.list ?? [];
    const last = list.at(-1);
    if (!isStale) {
      if (last?.to === Infinity) last.to = offset - 1;
    } else if (last !== undefined && last.to >= offset - 1) {
      last.to = Infinity;
    } else {
      list.push({ from: offset, to: Infinity });
      this.#byProjection.set(name, { tables, list });
    }
  }

  /** The projections that awaited a rebuild at an offset. */
  at(offset: number): readonly string[] {
    return [...this.#byProjection].filter(([, { list }]) => rangeAt(list, offset) !== undefined).map(([name]) => name);
  }

  startsOf(projection: string): readonly number[] {
    return this.#byProjection.get(projection)?.list.map(({ from }) => from) ?? [];
  }

  clear(): void {
    this.#byProjection.clear();
  }

  /** @throws `ProjectionStale` if the table belongs to a projection that is stale at this offset */
  check(table: string, offset: number): void {
    if (this.#byProjection.size === 0) return;
    for (const [projection, { tables, list }] of this.#byProjection) {
      const range = tables.has(table) ? rangeAt(list, offset) : undefined;
      if (range !== undefined) throw staleError(table, projection, offset, range);
    }
  }
}

function rangeAt(list: readonly Range[], offset: number): Range | undefined {
  const range = list.findLast(({ from }) => from <= offset);
  return range !== undefined && offset <= range.to ? range : undefined;
}

function staleError(table: string, projection: string, offset: number, { to }: Range): MemoirError {
  const hint =
    to === Infinity
      ? 'try again when a process of this release has rebuilt it; `stats().rebuilds` shows the progress'
      : `read it at offset ${to + 1} or later`;
  const cause = `the projection ${projection} was not built up to that offset with the definitions of this process`;
  return outdatedError(table, projection, offset, `${cause}: ${hint}`, to === Infinity);
}
