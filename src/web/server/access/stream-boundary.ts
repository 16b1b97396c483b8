import { ProblemError } from '../http/problems.js';
import type { StateReader } from '../resources/state-reader.js';
import { tablesIn } from './restrict.js';
import { staleRuleError, type Rights } from './rights.js';
import { fieldsIn } from './rule-tests.js';

/**
 * Keeps a stream of `changes` after the boundaries of the tables that its rules read. It sends recorded changes, which
 * rules cannot judge by a recomputed past (docs/design/the-past.md#the-recomputed-past).
 */
export class StreamBoundary {
  readonly #reader: StateReader;
  readonly #tables: readonly string[];
  /** The boundary when the stream was opened. */
  readonly #accepted: number;

  /** @param start the last batch that the client already has @throws `ProblemError` */
  constructor(reader: StateReader, rights: Rights, sent: Iterable<string>, start: number) {
    this.#reader = reader;
    this.#tables = reader.boundaries.size === 0 ? [] : [...sent].flatMap((table) => tablesReadBy(rights, table));
    this.#accepted = reader.boundaryOf(this.#tables);
    // A stream can begin at the head of a node that has just built a projection, whose boundary is the next batch.
    if (start < Math.min(this.#accepted, reader.states.head)) throw goneError();
    if (this.#accepted === Infinity) throw staleRuleError();
  }

  /** @throws `ProblemError` if the boundary has moved to the batch at an offset, or beyond it */
  check(offset: number): void {
    const boundary = this.#reader.boundaryOf(this.#tables);
    if (boundary > this.#accepted && offset <= boundary) throw goneError();
  }
}

/** The tables whose rows the rule of a table tests. `read: true` and `read: false` test none. */
function tablesReadBy(rights: Rights, table: string): readonly string[] {
  const { where } = rights.of(table);
  const related = tablesIn(where);
  return related.length > 0 || fieldsIn(where).length > 0 ? [table, ...related] : [];
}

function goneError(): ProblemError {
  const detail = 'an access rule reads a projection whose past is recomputed at that position: read the current state';
  return new ProblemError(410, { code: 'ProjectionStale', detail, path: 'from' });
}
