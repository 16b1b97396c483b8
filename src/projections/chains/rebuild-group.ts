import { keptRowsCause } from '../../log/system-catalog/projection-dependencies.js';
import { MemoirError, type ErrorCode } from '../../platform/errors.js';
import { readersToRebuild, upstreamOf, withReaders } from '../building/projection-versions.js';
import { withReplaced } from '../building/table-replacement.js';
import { sortByDependency } from '../definition/projection-dependencies.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionParts } from '../projections-feature.js';
import { NO_FIRST_BATCHES, warnOfKeptReader } from './kept-readers.js';
import { awaitsRebuild } from './upstream.js';

/** The errors of reading and folding old batches. */
const ERRORS_OF_OLD_BATCHES: readonly ErrorCode[] = [
  'ProjectionFailed',
  'ImpureFold',
  'OffsetCompacted',
  'SchemaIncompatible',
  'RowInvalid',
  'KeyInvalid',
  'Damaged',
];

/** Chooses the readers that are rebuilt together with a projection, in the same pass and the same batch. */
export class RebuildGroup {
  readonly #parts: ProjectionParts;
  readonly #first: ProjectionDefinition;
  /** The readers that keep their rows, each with the cause. */
  readonly #kept = new Map<string, string>();

  constructor(parts: ProjectionParts, first: ProjectionDefinition, hasWholeLog: boolean) {
    this.#parts = parts;
    this.#first = first;
    for (const { name } of this.members().slice(1)) {
      const cause = hasWholeLog ? keptRowsCause(parts.metadata.sequences, name) : NO_FIRST_BATCHES;
      if (cause !== undefined) this.#kept.set(name, cause);
    }
  }

  /** The projection, the readers that need a rebuild, and those between them, in the order in which they fold. */
  members(): readonly ProjectionDefinition[] {
    const chain = this.#chain();
    const kept = withReaders(chain, ({ name }) => this.#kept.has(name));
    const readers = readersToRebuild(chain, this.#first).filter((one) => !kept.includes(one));
    const between = upstreamOf(chain, readers);
    return chain.filter((one) => one === this.#first || readers.includes(one) || between.includes(one));
  }

  /** Leaves out the readers that may have caused an error. Returns false if a rebuild without them would fail too. */
  leaveOutAfter(error: unknown, members: readonly ProjectionDefinition[]): boolean {
    if (!(error instanceof MemoirError)) return false;
    const readers = members.slice(1);
    const failed = readers.filter(({ name }) => name === error.projection);
    // Without its readers, a projection from rows does not read the log.
    const isOfLog = this.#first.from === 'rows' && ERRORS_OF_OLD_BATCHES.includes(error.code);
    const dropped = failed.length === 0 && (isOfLog || error.code === 'BatchTooLarge') ? readers : failed;
    for (const { name } of dropped) this.#kept.set(name, error.message);
    return dropped.length > 0;
  }

  warnOfKeptReaders(): void {
    const chain = this.#chain();
    const readers = readersToRebuild(chain, this.#first);
    for (const [kept, cause] of this.#kept)
      for (const reader of withReaders(chain, ({ name }) => name === kept))
        if (readers.includes(reader)) warnOfKeptReader(this.#parts.settings.warn, reader, this.#first.name, cause);
  }

  /** The projection and its readers, except those that a later rebuild will replace. */
  #chain(): readonly ProjectionDefinition[] {
    const all = sortByDependency(withReplaced(this.#parts.projector!.definitions, this.#first));
    const chain = withReaders(all, (one) => one === this.#first);
    const later = withReaders(chain, (one) => one !== this.#first && awaitsRebuild(this.#parts, one));
    return chain.filter((one) => !later.includes(one));
  }
}
