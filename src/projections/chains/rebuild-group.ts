import { keptRowsCause } from '../../log/system-catalog/projection-dependencies.js';
import { MemoirError, type ErrorCode } from '../../platform/errors.js';
import { readersToRebuild, upstreamOf, withReaders } from '../building/projection-versions.js';
import { withReplaced } from '../building/table-replacement.js';
import { sortByDependency } from '../definition/projection-dependencies.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { ProjectionParts } from '../projections-feature.js';
import { NO_FIRST_BATCHES, warnOfKeptReader } from './kept-readers.js';
import { awaitsRebuild, isReplaced } from './upstream.js';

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

/** Chooses the dependent projections (readers) to rebuild together with a projection, in one pass and one batch. */
export class RebuildGroup {
  readonly #parts: ProjectionParts;
  readonly #first: ProjectionDefinition;
  readonly #hasWholeLog: boolean;
  /** The readers that have failed, each with the cause. */
  readonly #failed = new Map<string, string>();

  constructor(parts: ProjectionParts, first: ProjectionDefinition, hasWholeLog: boolean) {
    this.#parts = parts;
    this.#first = first;
    this.#hasWholeLog = hasWholeLog;
  }

  /** The projection, the readers that need a rebuild, and those between them, in the order in which they fold. */
  members(): readonly ProjectionDefinition[] {
    const chain = this.#chain();
    const kept = withReaders(chain, (one) => this.#causeToKeep(one) !== undefined);
    const readers = readersToRebuild(chain, this.#first).filter((one) => !kept.includes(one));
    const between = upstreamOf(chain, readers);
    return chain.filter((one) => one === this.#first || readers.includes(one) || between.includes(one));
  }

  /** True if a reader was replaced during a build of these members, or no longer awaits a rebuild of its own. */
  hasChangedSince(members: readonly ProjectionDefinition[]): boolean {
    return isReplaced(this.#parts, members.slice(1)) || this.members().some((one) => !members.includes(one));
  }

  /** Leaves out the readers that may have caused an error. Returns false if a rebuild without them would fail too. */
  leaveOutAfter(error: unknown, members: readonly ProjectionDefinition[]): boolean {
    if (!(error instanceof MemoirError)) return false;
    const readers = members.slice(1);
    const failed = readers.filter(({ name }) => name === error.projection);
    // Log errors are due to the readers if the projection has `from: 'rows'`, since alone it does not read the log.
    const isOfLog = this.#first.from === 'rows' && ERRORS_OF_OLD_BATCHES.includes(error.code);
    const dropped = failed.length === 0 && (isOfLog || error.code === 'BatchTooLarge') ? readers : failed;
    for (const { name } of dropped) this.#failed.set(name, error.message);
    return dropped.length > 0;
  }

  warnOfKeptReaders(): void {
    const chain = this.#chain();
    const readers = readersToRebuild(chain, this.#first);
    for (const kept of chain) {
      const cause = this.#causeToKeep(kept);
      if (cause === undefined) continue;
      for (const reader of withReaders(chain, (one) => one === kept))
        if (readers.includes(reader)) warnOfKeptReader(this.#parts.settings.warn, reader, this.#first.name, cause);
    }
  }

  /** Why a reader keeps its rows; undefined if it can be rebuilt. */
  #causeToKeep({ name }: ProjectionDefinition): string | undefined {
    if (name === this.#first.name) return undefined;
    if (!this.#hasWholeLog) return NO_FIRST_BATCHES;
    return this.#failed.get(name) ?? keptRowsCause(this.#parts.metadata.sequences, name);
  }

  /** The projection and its readers, except those that a later rebuild will replace. */
  #chain(): readonly ProjectionDefinition[] {
    const all = sortByDependency(withReplaced(this.#parts.projector!.definitions, this.#first));
    const chain = withReaders(all, (one) => one === this.#first);
    const later = withReaders(chain, (one) => one !== this.#first && awaitsRebuild(this.#parts, one));
    return chain.filter((one) => !later.includes(one));
  }
}
