// A new release must be able to do the deliveries and timers that are waiting. If it cannot, its `drop` has to name
// them, as `deliveries:<effect>` or `timers:<event type or command>`, and they are deleted when it has opened the log.
// It must also name each effect that it ends, because a hotfix of an older release can lack an effect by mistake.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { idOfKeptType } from '../../codecs/evolution/event-rows.js';
import { workNamesIn } from '../../codecs/schema-history/drop-names.js';
import type { Definitions } from '../../codecs/schema-history/release-recorder.js';
import { findIdentity, nameOfId } from '../../codecs/schema-history/schema-history.js';
import { DELIVERIES_TABLE, systemTableOf, systemTableOfRow, TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import { withUnknownFields } from '../../codecs/values/unknown-fields.js';
import type { Engine } from '../../engine/tables/engine.js';
import { eventToDeliver } from '../../changes/effects/effect-runner.js';
import { NO_LIMITS } from '../../changes/effects/outbox-change.js';
import type { DeliveryRow } from '../../changes/effects/outbox-tables.js';
import { optionText } from '../../releases/schema-changes/stored-names.js';
import { checkDefinitionsOf } from '../../commands/timers/fire-timer.js';
import { nextTimeOf } from '../../commands/timers/next-time.js';
import { commandOfTimer, type TimerRow } from '../../commands/timers/timer-row.js';
import type { TimerParts } from '../../commands/timers/timers-feature.js';
import type { UnknownTables } from '../../log/format/unknown-tables.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';

/** The most causes that are described. A migration step that fails can have another message for each event. */
const CAUSES_MAX = 20;

/** The most rows that one batch deletes. */
const DELETED_MAX = 1000;

/** A waiting delivery or timer. */
export interface Work {
  readonly table: string;
  readonly key: string;
  readonly type: string;
  /** Its name in `drop`. */
  readonly name: string;
  /** Throws why the release cannot do it. */
  readonly check: () => unknown;
}

export interface WorkState {
  readonly engine: Engine;
  /** Has the deliveries of a release without effects, and the timers of one without event types and commands. */
  readonly unknown: UnknownTables;
}

export function workStateOf({ engine, metadata }: FullParts): WorkState {
  return { engine, unknown: metadata.capture().unknown };
}

export function* waitingWork(state: WorkState, settings: FullSettings): Generator<Work> {
  yield* waitingTimers(state, settings);
  for (const row of waitingRows(state, DELIVERIES_TABLE) as Iterable<DeliveryRow>)
    // Of a set of stores, a release that this log has not recorded yet can have the handler.
    if (settings.releases!.newerEffects().get(row.effect)?.has(row.type) !== true) yield deliveryWork(row, settings);
}

export function deliveryWork(row: DeliveryRow, { outbox }: Pick<FullSettings, 'outbox'>): Work {
  const { key, type, effect } = row;
  const check = (): unknown => {
    const definition = outbox?.effects.find(({ name }) => name === effect);
    if (definition !== undefined) return eventToDeliver(definition, outbox!, row);
    throw new MemoirError('DefinitionInvalid', `this release has no effect ${effect}`);
  };
  return { table: DELIVERIES_TABLE, key, type, name: `deliveries:${effect}`, check };
}

/** Handlers, projections and limits are not tried, because they depend on the state at the due time. */
export function timerWork(row: TimerRow, now: number, settings: TimerParts['settings']): Work {
  const { timerKey: key, type, at } = row;
  const check = (): unknown => {
    try {
      checkDefinitionsOf(row, settings);
    } catch (error) {
      throw withInputAdvice(error, row);
    }
    return nextTimeOf(row, Math.max(now, at), settings.repeats);
  };
  return { table: TIMERS_TABLE, key, type, name: `timers:${nameOfId(type)}`, check };
}

/** Says how to change the input of a command, if the error is about an input that the schema does not accept. */
function withInputAdvice(error: unknown, row: TimerRow): unknown {
  const name = commandOfTimer(row);
  if (name === undefined || !(error instanceof MemoirError)) return error;
  if (error.code !== 'UnknownField' && error.code !== 'RowInvalid') return error;
  const advice =
    `To change the input of ${name}, raise its \`version\`, and convert the old input in \`upcasts\`: ` +
    `{ ${row.version}: { codec: OldInput, to } }. A field that it no longer uses can also stay as an optional one`;
  return new MemoirError(error.code, `${error.message}. ${advice}`, { cause: error });
}

export function* waitingTimers(state: WorkState, settings: FullSettings): Generator<Work> {
  let now: number | undefined;
  for (const row of waitingRows(state, TIMERS_TABLE) as Iterable<TimerRow>)
    yield timerWork(row, (now ??= settings.clock()), settings);
}

export function* waitingRows({ engine, unknown }: WorkState, table: string): Generator<Row> {
  const defined = engine.tables.get(table);
  if (defined !== undefined && systemTableOf(defined) === undefined) return;
  const rows = defined?.rows ?? unknown.rowsOf(table) ?? [];
  for (let slot = 0; slot < rows.length; slot++) {
    const stored = rows.at(slot);
    if (stored === undefined || systemTableOfRow(table, stored) === undefined) continue;
    const row = defined === undefined ? withUnknownFields(stored) : stored;
    if (row['parked'] === undefined) yield row;
  }
}

/** Why a release cannot do the work; undefined if it can. */
function obstacleOf({ check }: Work): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * The effects of the previous release that a new one lacks. After a rollback, the previous release lacks the effects of
 * the newer release, and so may its successor: both mark their events for those effects.
 */
export function lackedEffects(own: Definitions, previous: Pick<Definitions, 'handlers'> | undefined): string[] {
  const effects = new Set(previous?.handlers?.map(([effect]) => effect));
  for (const [effect] of own.handlers ?? []) effects.delete(effect);
  return [...effects];
}

/** Collects the work that a release can neither do nor drop. */
export class StrandedWork {
  readonly #settings: Pick<FullSettings, 'drop' | 'releases'>;
  readonly #dropped: readonly string[];
  readonly #names = new Set<string>();
  readonly #byCause = new Map<string, { readonly first: Work; readonly cause: string; count: number }>();
  readonly #effects: readonly string[];

  /** @param lacked the result of `lackedEffects`, if the release is new */
  constructor(settings: Pick<FullSettings, 'drop' | 'releases'>, lacked: readonly string[] = []) {
    this.#settings = settings;
    this.#dropped = workNamesIn(settings.drop);
    this.#effects = lacked.filter((effect) => !this.#dropped.includes(`deliveries:${effect}`));
    for (const effect of this.#effects) this.#names.add(`deliveries:${effect}`);
  }

  readonly add = (work: Work): void => {
    const cause = this.#dropped.includes(work.name) ? undefined : obstacleOf(work);
    if (cause === undefined || this.#isOfDroppedType(work)) return;
    this.#names.add(work.name);
    const key = `${work.table} ${cause}`;
    if (this.#byCause.size < CAUSES_MAX || this.#byCause.has(key))
      this.#byCause.getOrInsertComputed(key, () => ({ first: work, cause, count: 0 })).count++;
  };

  /** One for each cause. */
  get problems(): readonly string[] {
    return Array.from(this.#byCause.values(), ({ first, cause, count }) => {
      const which = `${show(first.key)}${count > 1 ? ` and ${count - 1} more` : ''}`;
      const isTimer = first.table === TIMERS_TABLE;
      return `${isTimer ? `the timer ${which} would be parked` : `the delivery ${which} cannot be made`}: ${cause}`;
    });
  }

  /** @throws `SchemaIncompatible` if there is any */
  refuse(): void {
    const lacked = this.#effects.map((name) => `this release lacks the effect ${name}, which would miss its events`);
    const reasons = [...lacked, ...this.problems];
    if (reasons.length === 0) return;
    const { drop } = this.#settings;
    const advice =
      lacked.length > 0
        ? 'Keep these definitions in the release. To end an effect, and delete any waiting work'
        : 'Keep what this work needs in the release, or let the previous release finish it. To delete it';
    const option = optionText('drop', drop === 'all' ? [] : drop, [...this.#names]);
    const message = `${reasons.join('; ')}. ${advice}, pass ${option}`;
    throw new MemoirError('SchemaIncompatible', message, { reason: 'WorkStranded', reasons });
  }

  #isOfDroppedType({ type }: Work): boolean {
    return findIdentity(this.#settings.releases!.of().history.events, idOfKeptType(type))?.dropped !== undefined;
  }
}

/** Returns the appends that delete the work which the release drops. After a rollback to it, it drops nothing. */
export function droppedWorkAppends(parts: FullParts): readonly (() => unknown)[] {
  const { settings, transactions } = parts;
  const names = workNamesIn(settings.drop);
  if (names.length === 0 || !settings.checksRelease) return [];
  const { history, release } = settings.releases!.of();
  if (release < history.releases.length - 1) return [];
  const dropped: Work[] = [];
  for (const work of waitingWork(workStateOf(parts), settings))
    if (names.includes(work.name) && obstacleOf(work) !== undefined) dropped.push(work);
  return Array.from({ length: Math.ceil(dropped.length / DELETED_MAX) }, (_, i) => {
    const remove = (tx: OpenTransaction) => {
      tx.limits = NO_LIMITS;
      for (const { table, key } of dropped.slice(i * DELETED_MAX, (i + 1) * DELETED_MAX)) tx.writer(table).delete(key);
      return tx.engine.changes(changeOf);
    };
    return () => transactions.append(remove, { dropped: names });
  });
}
