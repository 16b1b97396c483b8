import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import type { AnyBatch, AnyChange, AnyEvent } from '../../log/batch.js';
import { isCompacted } from '../../log/position.js';
import type { Abort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import { diff } from '../../engine/tables/diff.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { SlicedRead } from '../../history/sliced-read.js';
import { isFiring } from '../../commands/timers/fire-timer.js';
import type { ForkChanges, ForkLink } from './fork-link.js';

interface Reading {
  /** The offset at which the fork began. */
  readonly origin: number;
  readonly withEvents: boolean;
  readonly signal: Abort | undefined;
}

const EVENTS_GONE =
  'the events of the fork cannot be merged, because it has dropped some of its batches: pass `events: false`, or ' +
  'repeat the work in a new fork with a higher `keep`';

const baseGone = (base: number): string =>
  `the fork cannot be merged, because its base, the state at offset ${base}, is no longer retained: repeat the work ` +
  "in a new fork. To prevent this, raise the parent's `keep` or `retain`";

/** Reads a fork in time slices. @throws (rejects) `Conflict` if it is written to meanwhile */
export async function readFork(link: ForkLink, { origin, withEvents, signal }: Reading): Promise<ForkChanges> {
  const { retained, engine, metadata } = link.parts;
  const { head } = retained;
  const read = new SlicedRead(link.parts, signal);
  const events = withEvents
    ? await read.run((pacer) => newEventsOf(link, head, pacer)).catch(explainCompacted(EVENTS_GONE))
    : [];
  let changes: readonly AnyChange[];
  if (link.base === origin && retained.memory.floor <= origin + 1) {
    // Compare from `headAtBase`: the upgrades that ran when the fork was created are not its changes.
    changes = await read.run((pacer) => diff(retained.reader(pacer), link.headAtBase, head));
  } else {
    const base = await link.parentAt(link.base, signal).catch(explainCompacted(baseGone(link.base)));
    changes = await read.run((pacer) => compareStates(base.parts.engine, engine, pacer)).finally(() => base.close());
  }
  link.check();
  if (retained.head !== head)
    throw new MemoirError('Conflict', 'the fork was written to while the merge read it: merge it again');
  return {
    base: link.base,
    warnings: [...link.warnings],
    changes: link.lookAhead?.withoutExpiry(changes) ?? changes,
    events,
    sequences: [...metadata.sequences],
  };
}

/** Replaces the message of `OffsetCompacted`, whose advice to start at a later batch does not apply to a merge. */
function explainCompacted(message: string): (cause: unknown) => never {
  return (cause) => {
    if (!isCompacted(cause)) throw cause;
    const { requested, floor, head } = cause as Required<MemoirError>;
    throw new MemoirError('OffsetCompacted', message, { requested, floor, head, cause });
  };
}

function* newEventsOf(link: ForkLink, head: number, pacer: Pacer): Steps<readonly AnyEvent[]> {
  const reader = link.parts.retained.reader(pacer);
  const events = [...link.newEvents];
  for (let offset = link.headAtBase + 1; offset <= head; offset++)
    for (const event of mergedEvents(yield* reader.at(offset))) events.push(event);
  return events;
}

/** The events of a fork's batch that a merge emits. None if it fired a timer: the parent fires its own timers. */
export function mergedEvents(batch: AnyBatch): readonly AnyEvent[] {
  return batch.changes.some((change) => isFiring(batch, change)) ? [] : batch.events;
}

function* compareStates(base: Engine, fork: Engine, pacer: Pacer): Steps<readonly AnyChange[]> {
  const changes: AnyChange[] = [];
  for (const [name, table] of fork.tables) {
    const old = base.tables.get(name);
    for (const row of rowsOf(table)) {
      const before = old?.rowByKey(table.keyOf(row));
      if (!equalRows(before, row)) changes.push(changeOf(table, before, row));
      if (pacer.isDue()) yield pacer.pause();
    }
    for (const row of old === undefined ? [] : rowsOf(old)) {
      if (table.rowByKey(table.keyOf(row)) === undefined) changes.push(changeOf(table, row, undefined));
      if (pacer.isDue()) yield pacer.pause();
    }
  }
  return changes;
}

function* rowsOf({ rows }: TableState): Generator<Row> {
  for (let slot = 0; slot < rows.length; slot++) {
    const row = rows.at(slot);
    if (row !== undefined) yield row;
  }
}
