// After a rollback, the log can have events that only the newer release defines and folds. A new fold would leave them
// out, so it fails at the first one. The release continues the stored rows if they have its version, and otherwise
// refuses to read them. See src/projections/README.md#rollbacks.

import { newerFoldedBy } from '../../codecs/schema-history/carried-note.js';
import type { AnyBatch } from '../../log/batch.js';
import { omittedFrom } from '../../log/format/event-coder.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { DependencySources } from './dependency-record.js';

/** True if a newer release folds event types in this projection that this release lacks. */
export function lacksFolds(definition: ProjectionDefinition, { releases }: DependencySources): boolean {
  return releases !== undefined && newerFoldedBy(releases, definition).size > 0;
}

/** The type of an event in a batch that only a newer release folds in this projection. */
export function newerEventIn(
  definition: ProjectionDefinition,
  { events }: AnyBatch,
  { releases }: DependencySources,
): string | undefined {
  const omitted = releases && omittedFrom(events);
  return omitted && [...newerFoldedBy(releases, definition)].find(([id]) => omitted.typeIds.has(id))?.[1];
}

/** Call before a batch is folded again. @throws `ProjectionStale` with the reason `ReleaseTooOld` */
export function refuseNewerEvents(
  group: readonly ProjectionDefinition[],
  batch: AnyBatch,
  store: DependencySources,
): void {
  for (const definition of group) {
    const event = newerEventIn(definition, batch, store);
    if (event === undefined) continue;
    const { offset } = batch;
    const { name: projection } = definition;
    const message =
      `this release cannot compute the projection ${projection}, because batch ${offset} has an event of the type ` +
      `${event}, which only a newer release defines and folds. Deploy that release again, or add the type and its ` +
      'fold to this one';
    throw new MemoirError('ProjectionStale', message, { reason: 'ReleaseTooOld', projection, offset, event });
  }
}

export function isForNewerEvents(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'ProjectionStale' && error.reason === 'ReleaseTooOld';
}
