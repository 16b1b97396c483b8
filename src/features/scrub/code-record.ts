// An opening waits for the scrub if the log is short, or if the text of a projection differs from the recorded one.
// Only a long log records it, and a missing record counts as equal. See docs/design/projections.md#the-scrub.

import { codeEntry } from '../../log/system-catalog/projection-dependencies.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import { differsFrom, type SequenceEntry } from '../../log/system-catalog/sequences.js';
import { describeOutput, digestOf } from '../../projections/building/dependency-record.js';
import { codeOf } from '../../projections/definition/fold-indexes.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import type { OpenTransaction } from '../../txn/transaction.js';

/** The longest log for which every opening waits. A count gives all machines one result. */
const SHORT_LOG_MAX = 100_000;

/** Records in the log with which text and codecs the rows of each projection were last compared or rebuilt. */
export class CodeRecord {
  readonly #parts: ProjectionParts;
  /** The projections whose text this process has no reason to doubt. */
  readonly #accepted = new Set<string>();
  /** What the next batch of a long log records. */
  #due: readonly SequenceEntry[] = [];

  constructor(parts: ProjectionParts) {
    this.#parts = parts;
    // The text can differ between the builds of one release, and state machines must write equal batches.
    if (parts.projector !== undefined && parts.settings.machine === undefined)
      parts.transactions.hooks.add('stamp', (tx) => tx.offset > SHORT_LOG_MAX && this.#stamp(tx));
  }

  get isLogShort(): boolean {
    return this.#parts.log.head <= SHORT_LOG_MAX;
  }

  get accepted(): readonly string[] {
    return [...this.#accepted];
  }

  /** True if the next opening would wait again for a text that this process has accepted. */
  get isOutdated(): boolean {
    return this.#due.some((entry) => differsFrom(this.#parts.pending.sequences, entry));
  }

  hasChanged(definition: ProjectionDefinition): boolean {
    return !this.#accepted.has(definition.name) && differsFrom(this.#parts.metadata.sequences, codeEntryOf(definition));
  }

  /** Lets the next batch record the text of a projection. */
  accept(definition: ProjectionDefinition): void {
    if (this.#accepted.has(definition.name)) return;
    this.#accepted.add(definition.name);
    this.#due = [...this.#due, codeEntryOf(definition)];
  }

  #stamp(tx: OpenTransaction): void {
    if (this.#due.length > 0) {
      // An entry stays due until its batch is in the log. After that, overlapping releases do not record in turns.
      const { sequences } = this.#parts.metadata;
      this.#due = this.#due.filter(([name, digest]) => sequences.get(name) !== digest);
      for (const entry of this.#due) tx.setSequence(...entry);
    }
    const name = tx.changedSequences && tx.meta['projection'];
    if (typeof name !== 'string' || projectionStatus(tx.changedSequences, name) !== 'current') return;
    const rebuilt = this.#parts.projector!.definitions.find((one) => one.name === name);
    if (rebuilt === undefined) return;
    const entry = codeEntryOf(rebuilt);
    this.#due = this.#due.filter(([other]) => other !== entry[0]);
    tx.setSequence(...entry);
  }
}

export function codeEntryOf(definition: ProjectionDefinition): SequenceEntry {
  return codeEntry(definition.name, digestOf([definition.ownCode.map(codeOf), describeOutput(definition)]));
}
