import type { EventDefinition } from '../../codecs/definitions/event.js';
import type { AnyBatch, AnyChange, AnyEvent } from '../../log/batch.js';
import { isCopiedLog, isSameLog, rootOf } from '../../log/lineage.js';
import { firstAfterRestore, recordFirstAfterRestore } from '../../log/system-catalog/restores.js';
import { platform } from '../../platform/platform.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { hashOf } from '../../commands/plain-hash.js';
import { isFiring } from '../../commands/timers/fire-timer.js';
import { timerIdOf } from '../../commands/timers/timer-meta.js';
import type { TimerRow } from '../../commands/timers/timer-row.js';
import { effectLineage } from './environment.js';
import type { EffectDefinition } from './effect.js';
import type { DeliveryRow, EffectRow } from './outbox-tables.js';
import { withoutRecording } from '../../log/batches/command-record.js';
import { DELIVERIES_TABLE, EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';

/** Stands for the lineage of the log that a copy was made of. */
const ORIGINAL = 'original';

/** The batch that has an event, and the timer that it has fired, if any. */
interface Origin extends Pick<AnyBatch, 'offset' | 'at' | 'meta'> {
  readonly id: string;
  readonly timer: TimerRow | undefined;
}

/** Stores the pending deliveries of a store's effects, in the same batch as their events. */
export class Outbox {
  readonly effects: readonly EffectDefinition[];
  readonly events: ReadonlyMap<string, EventDefinition>;
  /** The names of its tables. */
  readonly tables: ReadonlySet<string> = new Set([EFFECTS_TABLE, DELIVERIES_TABLE]);
  /** The id of this process, if several write to the log. Then one of them runs an effect. */
  process: string | undefined;
  /** The tenant's name, if any. It prefixes delivery keys, since batches of different tenants can have equal ids. */
  store: string | undefined;
  /** The names of the effects that handle an event type. */
  readonly #byType = new Map<string, string[]>();
  readonly #skipped = new WeakSet<OpenTransaction>();

  constructor(effects: readonly EffectDefinition[], events: ReadonlyMap<string, EventDefinition>) {
    this.effects = effects;
    this.events = events;
    for (const { name, handlers } of effects)
      for (const type of handlers.keys()) this.#byType.getOrInsertComputed(type, () => []).push(name);
  }

  /** Stores the deliveries for a transaction's events. Returns `changes`, followed by the outbox's changes. */
  record(tx: OpenTransaction, changes: readonly AnyChange[]): readonly AnyChange[] {
    const { engine, events } = tx;
    if (events === undefined || this.#skipped.has(tx)) return changes;
    const { savepoint } = engine;
    let origin: Origin | undefined;
    for (const [i, event] of events.entries()) {
      for (const effect of this.#byType.get(event.type) ?? []) {
        origin ??= originOf(tx, changes);
        this.#add(tx, origin, effect, event, i + 1);
        noteRestore(tx, effect);
      }
    }
    return engine.savepoint === savepoint ? changes : changes.concat(engine.changes(changeOf, savepoint));
  }

  /** Stores nothing for a transaction that repeats a batch whose deliveries exist already. */
  skip(tx: OpenTransaction): void {
    this.#skipped.add(tx);
  }

  /** Stores the deliveries for those events of an earlier batch whose type is in `types`. */
  addMissed(tx: OpenTransaction, effect: string, batch: AnyBatch, types: ReadonlySet<string>): void {
    const origin = originOf(batch, batch.changes);
    for (const [i, event] of batch.events.entries())
      if (types.has(event.type)) this.#add(tx, origin, effect, event, i + 1);
  }

  /**
   * The lineage to assume for an effect that has no row yet. In a copied log, it is `ORIGINAL`, which pauses the
   * effect, until all other effects have been resumed.
   *
   * @param rows all rows of the effects table
   */
  firstLineage(lineage: string, rows: Iterable<EffectRow>): string {
    if (!isCopiedLog(lineage)) return lineage;
    const all = [...rows];
    const isResumed = (row: EffectRow): boolean => isSameLog(row.lineage, lineage);
    const defined = all.filter((row) => this.defines(row.name));
    return all.some(isResumed) && defined.every(isResumed) ? lineage : ORIGINAL;
  }

  defines(effect: string): boolean {
    return this.effects.some(({ name }) => name === effect);
  }

  /** Gives an effect its row, unless it has one. */
  register(tx: OpenTransaction, effect: string): void {
    const rows = tx.writer(EFFECTS_TABLE);
    if (rows.has(effect)) return;
    const lineage = this.firstLineage(
      effectLineage(tx.lineage, tx.storedSequences),
      rows.scan() as Iterable<EffectRow>,
    );
    rows.insert({ name: effect, lineage, runner: this.process } satisfies EffectRow);
  }

  #add(tx: OpenTransaction, origin: Origin, effect: string, event: AnyEvent, place: number): void {
    const { id, offset, at, meta, timer } = origin;
    this.register(tx, effect);
    const version = this.events.get(event.type)!.migrations.length + 1;
    const prefix = this.store === undefined ? '' : `${encodeURIComponent(this.store)}:`;
    const deliveries = tx.writer(DELIVERIES_TABLE);
    let key = timer && tx.rulesVersion >= 2 ? prefix + firingKey(tx, effect, timer, event, place) : undefined;
    // The key is taken if an undo has brought back a timer whose delivery still waits.
    if (key === undefined || deliveries.has(key)) key = prefix + deliveryKey(effect, id, at, place);
    const row = { key, effect, offset, place, at, meta, version, parked: undefined, ...event };
    deliveries.insert(row satisfies Record<keyof DeliveryRow, unknown>);
  }
}

/** Records where the deliveries after a restore begin, if the effect is paused. `resume` needs that offset. */
function noteRestore(tx: OpenTransaction, effect: string): void {
  const { lineage } = tx.writer(EFFECTS_TABLE).get(effect) as EffectRow;
  const present = effectLineage(tx.lineage, tx.storedSequences);
  if (isSameLog(lineage, present)) return;
  const pause = effectLineage(lineage, tx.storedSequences);
  if (firstAfterRestore(tx.storedSequences, pause) === undefined) recordFirstAfterRestore(tx, pause);
}

function originOf(batch: Pick<AnyBatch, 'id' | 'offset' | 'at' | 'meta'>, changes: readonly AnyChange[]): Origin {
  const { id, offset, at, meta } = batch;
  const firing = meta['timer'] === undefined ? undefined : changes.find((change) => isFiring(batch, change));
  const timer = firing?.before as TimerRow | undefined;
  // Generate an id if the batch has none, as is usual in an in-memory store.
  return { id: id ?? platform.lineage(), offset, at, meta: withoutRecording(meta), timer };
}

/**
 * The idempotency key of a delivery. It omits the offset and the lineage, because a restore reuses offsets and changes
 * the lineage. It includes the time, because a caller can reuse a transaction id later.
 */
function deliveryKey(effect: string, id: string, at: number, place: number): string {
  return `${encodeURIComponent(effect)}:${at}:${place}:${inHeader(id)}`;
}

/**
 * The key of a delivery that a timer causes. It omits the batch, because the timer can fire again after a restore. Its
 * command may then emit another event in the same place, so the key has a digest of the event. That has only 16 bits,
 * so that it cannot confirm a guess of erased data.
 */
function firingKey(tx: OpenTransaction, effect: string, timer: TimerRow, event: AnyEvent, place: number): string {
  const { type, stream, data } = event;
  const id = timerIdOf(timer.meta) ?? substituteId(tx, effect, timer);
  return deliveryKey(effect, `timer.${id}.${hashOf([type, stream, data]) >>> 16}`, timer.at, place);
}

/**
 * Identifies a timer that was set without effects, or by 0.13. Other stores can have the same offset and serial number,
 * so it adds the lineage in the effect's row. A restore leaves that unchanged until the effect is resumed.
 */
function substituteId(tx: OpenTransaction, effect: string, { offset, serial }: TimerRow): string {
  const { lineage } = tx.writer(EFFECTS_TABLE).get(effect) as unknown as EffectRow;
  return `${rootOf(lineage)}.${offset}.${serial}`;
}

/** Percent-encodes a text only if it is unsafe in an HTTP header, so that people and erasures can search the rest. */
function inHeader(text: string): string {
  return /^[!-$&-~]([ -$&-~]*[!-$&-~])?$/.test(text) ? text : encodeURIComponent(text);
}
