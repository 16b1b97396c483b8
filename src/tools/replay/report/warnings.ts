// Checks that a fork has the rows that the store would have had with the new handlers from the start.
// See docs/design/the-past.md#merging-a-replay.

import type { Tables } from '../../../codecs/definitions/table-types.js';
import { TIMERS_TABLE } from '../../../codecs/schema/table-roles.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { isPlainObject } from '../../../codecs/values/plain-data.js';
import { followersOf } from '../../../corrections/erasure/refolding/followers.js';
import { GENERATED_KEY } from '../../../corrections/merge/fork-timers.js';
import type { ReplayWarning } from '../../../corrections/merge/merge-types.js';
import { outcomeOf, recordedCommand } from '../../../commands/recorded-commands/recorded-command.js';
import { callInfo } from '../../../commands/sessions/caller.js';
import { commandOfFiring, isFiring } from '../../../commands/timers/fire-timer.js';
import { tupleOf, type AnyBatch, type AnyChange, type AnyEvent } from '../../../log/batch.js';
import { TIMERS_SEQUENCE } from '../../../log/system-catalog/timers.js';
import { show } from '../../../platform/errors.js';
import { lastErasure } from '../../../txn/metadata/erases.js';
import type { ReplayDifference, ReplayOverwrite } from '../replay-types.js';
import type { Replayed } from '../running/batch-replayer.js';
import { isUpgrade, programChanges } from '../running/program-changes.js';
import type { ReplayTarget } from '../running/replay-target.js';
import type { Obstacle, Rerun } from '../sources/command-source.js';
import { additionalEvents } from './additional-events.js';
import { type ChangePair, EXACT } from './comparison.js';
import { causeOf } from './skipped-commands.js';

const SAME_ROWS = 'check that clients and later commands still name the same rows';

/** A UUID of version 8, as `newId` makes them. */
const NEW_ID = /[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}/g;

/** The assumed maximum of ids that a command generates without storing them. The log does not record the count. */
const UNUSED_MAX = 8;

/** Records a warning on the fork for each batch that could make its merge wrong. */
export class Warnings {
  readonly #target: ReplayTarget;

  constructor(target: ReplayTarget) {
    this.#target = target;
  }

  /** Call it before the batch is repeated. */
  checkBatch(batch: AnyBatch): void {
    if (isUpgrade(batch))
      this.add(
        'upgrade',
        batch,
        'is an upgrade, and the commands before it wrote the old form of the data: fork after it',
      );
    const sequence = this.#target.numbers.usedByBoth(batch, this.#target.parts.metadata.sequences);
    if (sequence !== undefined && batch.meta['upgrade'] === undefined) {
      const problem = `has drawn an id of ${show(sequence)} that the fork has given out, too`;
      this.add('id', batch, `${problem}: replay on a new fork, with the option idGap`);
    }
    if (this.#firesMovedTimer(batch))
      this.add(
        'timer',
        batch,
        'has fired a timer that differs in the fork: if merged, it may fire again, or too early',
      );
  }

  /** Call it for a command that could not run again. */
  checkSkipped(batch: AnyBatch, obstacle: Obstacle): void {
    const { reason } = obstacle;
    const cause = causeOf(obstacle);
    // Rejected commands need no warning, since they stay rejected. Nor do erased ones whose changes are gone.
    if (cause === undefined || reason === 'excluded' || outcomeOf(batch).status === 'rejected') return;
    if (reason === 'erased' && programChanges(this.#target.parts, batch).length === 0) return;
    this.add('skipped', batch, `could not run again, because ${cause}: check that its rows need no correction`);
  }

  /** Call it after the command of a batch has run again. */
  checkRerun(batch: AnyBatch, rerun: Rerun, replayed: Replayed): void {
    const { parts, link } = this.#target;
    const before = programChanges(parts, batch);
    const after = programChanges(parts, replayed.batch);
    if (replayed.outcome.status === 'rejected') this.#checkRejected(batch, replayed);
    else if (rerun.outcome.status === 'accepted') this.#checkIds(batch, before, after);
    else if (after.length + replayed.batch.events.length > 0)
      this.add('outcome', batch, 'failed, and now succeeds, though its user may have tried again: `exclude` it');
    this.#checkEvents(batch, replayed);
    const impurity = link.lookAhead === undefined ? replayed.impurity : 'the advanced clock of the fork';
    if (impurity !== undefined && EXACT.differentChanges(before, after).length > 0)
      this.add('nondeterministic', batch, `may differ only because it has used ${impurity}: check its rows`);
  }

  /** Call it after a batch was repeated, whether or not its command has run again. */
  checkResult(batch: AnyBatch, replayed: AnyBatch, [overwrite]: readonly ReplayOverwrite[]): void {
    if (overwrite !== undefined) {
      const problem = `writes the old value back to the corrected field ${overwrite.table}.${overwrite.field}`;
      this.add('overwrite', batch, `${problem}: \`exclude\` it, and replay again`);
    }
    const projection = this.#projectionOfChangedEvents(batch, replayed);
    if (projection === undefined) return;
    const problem = `now has other events for the projection ${projection}, which keeps the rows of the logged ones`;
    this.add('projection', batch, `${problem}: emit correcting events in the fork, and accept this`);
  }

  /** Call it for each batch that has a different result in the fork. */
  checkDifference(batch: AnyBatch, { command, outcome, conflicts }: ReplayDifference<Tables>): void {
    if (command === undefined && outcome !== undefined)
      this.add('conflict', batch, 'violates a constraint of the fork, so a merge would take all of it back');
    if (conflicts.length > 0)
      this.add('conflict', batch, 'has overwritten values of the replay: pass `resolve` to the replay');
    const erasure = lastErasure(this.#target.link.parent);
    if (batch.offset > erasure) return;
    const problem = `may differ only because batch ${erasure} has erased data from the past`;
    this.add('erasure', batch, `${problem}: exclude the commands that also differ with their old handlers`);
  }

  /** Adds a warning, unless the batch has one of this kind. */
  add(kind: ReplayWarning['kind'], batch: AnyBatch, text: string): void {
    const { offset, meta } = batch;
    const command = commandOfFiring(batch) ?? meta['command'];
    const { warnings } = this.#target.link;
    for (let i = warnings.length - 1; warnings[i]?.offset === offset; i--) if (warnings[i]!.kind === kind) return;
    const warning =
      typeof command === 'string'
        ? { kind, offset, command, message: `batch ${offset} (${command}) ${text}` }
        : { kind, offset, message: `batch ${offset} ${text}` };
    warnings.push(Object.freeze(warning));
  }

  /** Warns of a new rejection even if it is the intended fix, since a merge would remove what the command wrote. */
  #checkRejected(batch: AnyBatch, { outcome }: Replayed): void {
    const { parts } = this.#target;
    if (outcome.status === 'accepted' || programChanges(parts, batch).length + batch.events.length === 0) return;
    const advice = 'accept this to take it back, or `exclude` it to keep it';
    this.add('outcome', batch, `succeeded, and now fails with ${outcome.code}: ${advice}`);
  }

  #checkEvents(batch: AnyBatch, replayed: Replayed): void {
    const { certain, uncertain } = additionalEvents(batch.events, replayed.batch.events);
    for (const event of certain) this.#target.link.newEvents.push(event);
    if (uncertain !== undefined)
      this.add('event', batch, `now emits more events ${uncertain}, and others differ: emit the new ones in the fork`);
    else if (certain[0] !== undefined)
      this.add('event', batch, `now emits ${certain[0].type}, which only a merge with \`events: true\` emits, too`);
  }

  /** Additional events do not count, since a merge can emit them. */
  #projectionOfChangedEvents(batch: AnyBatch, replayed: AnyBatch): string | undefined {
    if (EXACT.sameEvents(batch.events, replayed.events)) return undefined;
    const { parent } = this.#target.link;
    const { certain } = additionalEvents(batch.events, replayed.events);
    const others = replayed.events.filter((event) => !certain.includes(event));
    const all = [...(parent.projector?.definitions ?? []), ...followersOf(parent).map((one) => one.definition())];
    return all.find(({ events }) => {
      const isFolded = ({ type }: AnyEvent): boolean => events.has(type);
      return !EXACT.sameEvents(batch.events.filter(isFolded), others.filter(isFolded));
    })?.name;
  }

  #checkIds(batch: AnyBatch, before: readonly AnyChange[], after: readonly AnyChange[]): void {
    const sequence = this.#target.numbers.drawnOtherwise(batch);
    if (sequence !== undefined)
      return this.add('idCount', batch, `now draws more or fewer ids of ${show(sequence)}: ${SAME_ROWS}`);
    const isRow = ({ table }: AnyChange): boolean => table !== TIMERS_TABLE;
    const pairs = EXACT.differentChanges(before.filter(isRow), after.filter(isRow));
    const table =
      pairs.length === 0 ? undefined : (tableWithOtherKeys(pairs) ?? tableWithOtherIds(batch, pairs, before, after));
    if (table !== undefined) this.add('key', batch, `now writes other keys or ids to ${table}: ${SAME_ROWS}`);
  }

  #firesMovedTimer(batch: AnyBatch): boolean {
    const fired = batch.changes.find((change) => isFiring(batch, change));
    if (fired === undefined) return false;
    const timer = this.#rowOf(fired.table, fired.key);
    // The keys of unnamed timers shift if a command sets fewer or more of them.
    const isUnnamed = GENERATED_KEY.test(String(fired.key));
    if (timer === undefined) return isUnnamed;
    const mayBeOther = isUnnamed && this.#target.numbers.hasSpares(TIMERS_SEQUENCE);
    const fields = mayBeOther ? ['at', 'repeat', 'type', 'stream', 'data'] : ['at', 'repeat'];
    return fields.some((field) => !equalPlain(timer[field], fired.before![field]));
  }

  #rowOf(table: string, key: unknown) {
    return this.#target.parts.engine.tables.get(table)?.rowByKey(tupleOf(key));
  }
}

/**
 * Finds a table in which each run inserted a key that the other run did not.
 *
 * Clients and later commands refer to rows by their generated ids, so a replay must generate the same ids.
 */
function tableWithOtherKeys(pairs: readonly ChangePair[]): string | undefined {
  const insertedOnlyBy = (side: keyof ChangePair, other: keyof ChangePair): readonly string[] =>
    pairs.flatMap((pair) => (pair[side]?.kind === 'insert' && pair[other] === undefined ? [pair[side].table] : []));
  const gone = new Set(insertedOnlyBy('original', 'replayed'));
  return insertedOnlyBy('replayed', 'original').find((table) => gone.has(table));
}

/**
 * Finds a table in which the original run and the replay stored different results of `newId`. A table is ignored if
 * the replay only added rows to it.
 */
function tableWithOtherIds(
  batch: AnyBatch,
  pairs: readonly ChangePair[],
  original: readonly AnyChange[],
  replayed: readonly AnyChange[],
): string | undefined {
  const first = idsByTable(original);
  const second = idsByTable(replayed);
  const command = first.size > 0 ? recordedCommand(batch) : undefined;
  if (command === undefined) return undefined;
  const stored = [...first.values(), ...second.values()].reduce((sum, ids) => sum + ids.size, 0);
  const drawn = Array.from({ length: stored + UNUSED_MAX }, callInfo(command.user, command.id, 0).newId);
  const drawnIn = (ids: ReadonlySet<string> | undefined): string => drawn.filter((id) => ids?.has(id)).join();
  const changed = new Set(pairs.flatMap((pair) => pair.original?.table ?? []));
  return [...changed].find((table) => {
    const both = [drawnIn(first.get(table)), drawnIn(second.get(table))];
    return !both.includes('') && both[0] !== both[1];
  });
}

function idsByTable(changes: readonly AnyChange[]): ReadonlyMap<string, ReadonlySet<string>> {
  const found = new Map<string, Set<string>>();
  for (const { table, after } of changes)
    for (const id of idsIn(after)) found.getOrInsertComputed(table, () => new Set<string>()).add(id);
  return found;
}

function idsIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return value.match(NEW_ID) ?? [];
  return Array.isArray(value) || isPlainObject(value) ? Object.values(value).flatMap(idsIn) : [];
}
