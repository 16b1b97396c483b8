import { recordedCommand } from '../../../store/facade.js';
import { systemChangesLast, systemTableOfChange, withoutRecording } from '../../../core/facade.js';
import type { BatchLine } from '../answers.js';
import { eventTypeAsked, offsetAsked, type Answer } from '../inspected.js';
import { CELL, DETAIL, shortened, shown, shownChange, shownFields } from '../shown.js';
import { batchAt, BATCHES_AT_ONCE, batchesIn, type AnyBatch, type AnyChange } from '../source.js';
import { WorkLimit } from '../work-limit.js';

/** The maximum number of batches in an answer. */
const BATCHES_MAX = 200;
/** How many changes and event types the summary line of a batch shows. */
const FIRST = 3;
/** The maximum number of changes, and of events, in the answer for one batch. */
const CHANGES_MAX = 100;

/** The newest batches between two offsets that concern a table, an actor or an event type. */
export const batchesAnswer: Answer<'batches'> = async (inspected, parameters) => {
  const { source } = inspected;
  const limit = parameters.count('limit', 100, BATCHES_MAX);
  const [table, actor] = ['table', 'actor'].map((name) => parameters.text(name));
  const event = eventTypeAsked(inspected, parameters);
  const isWanted = ({ meta, changes, events }: AnyBatch): boolean =>
    (actor === undefined || meta.actor === actor) &&
    (table === undefined || changes.some((change) => change.table === table)) &&
    (event === undefined || events.some(({ type }) => type === event));
  const work = new WorkLimit();
  const batches: BatchLine[] = [];
  let next = Math.min(source.head + 1, parameters.count('at', Infinity) + 1, parameters.count('before', Infinity));
  // The program may drop old batches in the meantime.
  const oldest = (): number => Math.max(source.retainedFrom, parameters.count('after', 0) + 1);
  const hasOlder = (): boolean => next > oldest();
  while (batches.length < limit && (await work.goOn()) && hasOlder()) {
    const older = await batchesIn(source, Math.max(oldest(), next - BATCHES_AT_ONCE), next - 1);
    for (const batch of older.toReversed()) {
      next = batch.offset;
      if (isWanted(batch) && batches.push(batchLine(batch)) === limit) break;
    }
  }
  return hasOlder() ? { batches, next } : { batches, isTruncated: source.retainedFrom > 1 };
};

/** A batch with its changes and its events from the position `from` on. */
export const batchAnswer: Answer<'batch'> = async (inspected, parameters) => {
  const batch = await batchAt(inspected.source, offsetAsked(inspected, parameters));
  const from = parameters.count('from', 0);
  const { changes, events } = batch;
  const command = recordedCommand(batch);
  return {
    ...batchLine(batch),
    ...(command !== undefined && { command: shown(command, DETAIL) }),
    from,
    shown: systemChangesLast(changes)
      .slice(from, from + CHANGES_MAX)
      .map(shownChange),
    eventData: events.slice(from, from + CHANGES_MAX).map(({ type, stream, data }) => ({
      type,
      ...(stream !== undefined && { stream: shortened(stream, DETAIL.text) }),
      data: shown(data, DETAIL),
    })),
  };
};

export function batchLine({ offset, at, id, hasGeneratedId, meta, changes, events }: AnyBatch): BatchLine {
  return {
    offset,
    at,
    ...(id !== undefined && hasGeneratedId !== true && { id: shortened(id, DETAIL.text) }),
    meta: shownFields(withoutRecording(meta), CELL),
    changes: changes.length,
    first: firstChanges(changes).map(shownChange),
    events: events.slice(0, FIRST).map(({ type }) => type),
    eventCount: events.length,
  };
}

/** The program's own changes come before those of system tables, whose keys are mostly generated ids. */
function firstChanges(changes: readonly AnyChange[]): readonly AnyChange[] {
  const own: AnyChange[] = [];
  const system: AnyChange[] = [];
  for (const change of changes) {
    if (own.length === FIRST) break;
    if (!systemTableOfChange(change)) own.push(change);
    else if (system.length < FIRST) system.push(change);
  }
  return [...own, ...system].slice(0, FIRST);
}
