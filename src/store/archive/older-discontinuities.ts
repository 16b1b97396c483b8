import type { Discontinuity, OffsetRange } from '../../log/history/archive.js';
import type { WrittenSchema } from '../../log/byte-log.js';
import type { AsyncIndex } from '../../log/stored/indexed-log.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { Discontinuities } from '../../projections/past/discontinuities.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { EntryCursor, type EntrySource } from './entry-cursor.js';
import type { EntryDecoders } from './entry-decoders.js';

/** Limits the search for a projection's rebuild batch, which directly follows a schema change and its upgrades. */
export const SEARCHED_BATCHES_MAX = 100_000;

/** Entries are scanned in aligned parts of this size, each at most once. */
const PART_ENTRIES = 2 ** 10;

interface Source extends EntrySource {
  readonly decoders: EntryDecoders;
}

/**
 * Finds the discontinuities before the loaded batches of a log that has no list of its schemas. It reads entries only
 * if the index shows incompatible schemas or a removed field, or is far behind.
 */
export class OlderDiscontinuities {
  readonly #source: Source;
  readonly #index: AsyncIndex | undefined;
  readonly #projections: readonly ProjectionDefinition[];
  /** The newest batch to examine. */
  readonly #last: number;
  readonly #parts = new Map<number, readonly Discontinuity[]>();
  /** The index has shown that no discontinuity lies at or after this offset. */
  #continuousFrom = Infinity;

  constructor(
    source: Source,
    index: AsyncIndex | undefined,
    projections: readonly ProjectionDefinition[],
    last: number,
  ) {
    this.#source = source;
    this.#index = index;
    this.#projections = projections;
    this.#last = last;
  }

  /** Returns the discontinuities in a range, and possibly some around it. */
  *find({ from, to }: OffsetRange, pacer: Pacer): Steps<readonly Discontinuity[]> {
    const found: Discontinuity[] = [];
    const last = Math.min(to, this.#last);
    if (from > last) return found;
    for (let part = Math.floor(from / PART_ENTRIES); part * PART_ENTRIES <= last; part++) {
      const start = part * PART_ENTRIES;
      if (!this.#parts.has(part)) {
        if (yield* this.#isContinuousFrom(start, pacer)) break;
        this.#parts.set(part, yield* this.#scan(start, pacer));
      }
      found.push(...this.#parts.get(part)!);
    }
    return found;
  }

  *#isContinuousFrom(start: number, pacer: Pacer): Steps<boolean> {
    if (start >= this.#continuousFrom) return true;
    const { log, decoders } = this.#source;
    const schemas: WrittenSchema[] = [];
    const keysIn = (schema: WrittenSchema) => {
      schemas.push(schema);
      return { keys: [], isMigrated: false };
    };
    // Begin earlier, since a rebuild can belong to a change of the schema before the part.
    const from = Math.max(log.floor, start - SEARCHED_BATCHES_MAX);
    const search = { from, to: this.#last, keysIn, isForTables: true };
    if (this.#index === undefined || (yield* this.#index.find(search, pacer)) === undefined) return false;
    const mappings = schemas.map((schema) => decoders.schemaOf(schema).mapping);
    if (new Discontinuities(this.#projections).arePossible(mappings)) return false;
    this.#continuousFrom = Math.min(this.#continuousFrom, from === log.floor ? 0 : start);
    return true;
  }

  *#scan(start: number, pacer: Pacer): Steps<readonly Discontinuity[]> {
    const { log, decoders } = this.#source;
    const found = new Discontinuities(this.#projections);
    const entries = new EntryCursor(this.#source, pacer);
    const last = Math.min(this.#last, start + PART_ENTRIES - 1);
    let fingerprint: string | undefined;
    // Include the entry before the part, to see a change of the schema at its start.
    for (let offset = Math.max(log.floor, start - 1); offset <= last; offset++) {
      const entry = yield* entries.at(offset);
      if (entry.schema.fingerprint !== fingerprint) found.addSchema(decoders.schemaOf(entry.schema).mapping, offset);
      ({ fingerprint } = entry.schema);
      if (found.needsBatches) found.addBatch(decoders.decodeAsWritten(entry));
      if (pacer.isDue()) yield pacer.pause();
    }
    return found.all;
  }
}
