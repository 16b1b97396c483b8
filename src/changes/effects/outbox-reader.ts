import type { AnyBatch } from '../../log/batch.js';
import type { Feed, Listener } from '../../log/memory/feed.js';
import { isSameLog } from '../../log/lineage.js';
import type { Log } from '../../log/log.js';
import { attemptMarks, type AttemptMark } from '../../log/system-catalog/attempts.js';
import { isForeign } from '../../log/system-catalog/environment.js';
import { firstAfterRestore } from '../../log/system-catalog/restores.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { ViewFactory } from '../../engine/views/view-factory.js';
import { DELIVERIES_TABLE, EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';
import { effectLineage, environmentMismatch } from './environment.js';
import type { NewerEffects } from './missed-events.js';
import type { Outbox } from './outbox.js';
import { deliveryAt, type DeliveryRow, type EffectRow } from './outbox-tables.js';
import { DeliveryQueue } from './delivery-queue.js';

export interface OutboxReaderParts {
  readonly outbox: Outbox;
  readonly log: Log;
  readonly metadata: { readonly sequences: ReadonlyMap<string, number> };
  readonly environment: string | undefined;
  readonly feed: Feed;
  readonly views: ViewFactory;
  readonly newerEffects: () => NewerEffects;
}

/** The state of an effect. */
export interface EffectStats {
  readonly name: string;
  /**
   * `running`: this process runs the effect. `standby`: another process runs it, this store is read-only, or this
   * application does not define the effect. `waiting`: the store was restored or copied, and the effect is paused until
   * you call `store.effects.resume`; or the log belongs to another `environment`.
   */
  readonly state: 'running' | 'standby' | 'waiting';
  /** The number of pending deliveries, not counting parked ones. */
  readonly due: number;
  readonly parked: number;
  /** The commit time of the oldest pending event, in milliseconds since 1970; undefined if there is none. */
  readonly oldest: number | undefined;
  /**
   * The last failed attempt in this process since the store was opened: its time, in milliseconds since 1970, and the
   * message of its error. An erasure or a restore replaces the message with `erased`.
   */
  readonly lastError?: { readonly at: number; readonly message: string };
}

/** What the outbox has in the state that readers see. */
interface OutboxContent {
  /** By the names of the effects. */
  readonly queues: Map<string, DeliveryQueue>;
  readonly effects: Map<string, EffectRow>;
}

/** Reads the outbox of a store. It maintains a queue for each effect, so that its rows are read only once. */
export class OutboxReader implements Listener {
  readonly #parts: OutboxReaderParts;
  /** Undefined until it is needed, and after a restore. */
  #content: OutboxContent | undefined;
  /** Whether this process runs an effect. */
  isRunning: (effect: string) => boolean = () => false;
  lastErrorOf: (effect: string) => EffectStats['lastError'] = () => undefined;

  constructor(parts: OutboxReaderParts) {
    this.#parts = parts;
    parts.feed.add(this);
  }

  get outbox(): Outbox {
    return this.#parts.outbox;
  }

  get head(): number {
    return this.#parts.log.head;
  }

  /** The lineage that the row of an effect must have for it to run. */
  get lineage(): string {
    return effectLineage(this.#parts.log.lineage, this.#parts.metadata.sequences);
  }

  deliver({ changes }: AnyBatch): void {
    if (this.#content === undefined) return;
    for (const { table, before, after } of changes) {
      if (table === EFFECTS_TABLE) this.#content.effects.set((after as EffectRow).name, after as EffectRow);
      if (table !== DELIVERIES_TABLE) continue;
      const { effect, key } = (after ?? before) as DeliveryRow;
      if (after === undefined) this.queueOf(effect).remove(key);
      else this.queueOf(effect).put(after as DeliveryRow, this.#isLeft(after as DeliveryRow));
    }
  }

  reset(): void {
    this.#content = undefined;
  }

  queueOf(effect: string): DeliveryQueue {
    const { queues } = this.#current;
    return queues.getOrInsertComputed(effect, () => new DeliveryQueue());
  }

  delivery(key: string): DeliveryRow | undefined {
    return this.read(DELIVERIES_TABLE, (rows) => rows.get(key)) as DeliveryRow | undefined;
  }

  /** The marks of an effect's due deliveries. */
  marksOf(effect: string): readonly (readonly [key: string, mark: AttemptMark])[] {
    return attemptMarks(this.#parts.metadata.sequences, effect).flatMap((mark) => {
      const row = mark.count > 0 ? this.read(DELIVERIES_TABLE, (rows) => deliveryAt(rows, effect, mark)) : undefined;
      return row === undefined || row.parked !== undefined ? [] : [[row.key, mark] as const];
    });
  }

  /** The effect's row in the effects table. Undefined if the effect never had a delivery. */
  rowOf(effect: string): EffectRow | undefined {
    return this.#current.effects.get(effect);
  }

  /** True if another process runs the effect, although this one can write. */
  isElsewhere(effect: string): boolean {
    const { process } = this.outbox;
    const row = this.rowOf(effect);
    return process !== undefined && row !== undefined && row.runner !== process;
  }

  /** True if the log belongs to another environment, whose processes alone may run the effects. */
  get isForeign(): boolean {
    return isForeign(this.#parts.environment, this.#parts.metadata.sequences);
  }

  /** Says why no effect runs, if the log belongs to another environment. */
  environmentMismatch(): string | undefined {
    const mismatch = environmentMismatch(this.#parts.environment, this.#parts.metadata.sequences);
    return mismatch && `effects wait, because ${mismatch}`;
  }

  /** The lineage in which an effect last ran, if a restore, a copy or an environment mismatch has paused it. */
  formerLog(effect: string): string | undefined {
    const { outbox, lineage: present } = this;
    const row = this.rowOf(effect);
    if (row === undefined && !outbox.defines(effect)) return undefined;
    const lineage = row?.lineage ?? outbox.firstLineage(present, this.#current.effects.values());
    return isSameLog(lineage, present) && !this.isForeign ? undefined : lineage;
  }

  /**
   * True if a delivery of a paused effect is newer than the restore, copy or change of environment that paused it.
   *
   * @param former the effect's `formerLog`
   */
  isAfterRestore({ offset }: DeliveryRow, former: string): boolean {
    const { sequences } = this.#parts.metadata;
    return offset >= (firstAfterRestore(sequences, effectLineage(former, sequences)) ?? Infinity);
  }

  stats(): readonly EffectStats[] {
    const names = new Set([...this.outbox.effects.map(({ name }) => name), ...this.#current.queues.keys()]);
    return Array.from(names, (name) => {
      const { due, parked, oldest } = this.queueOf(name);
      const isWaiting = this.formerLog(name) !== undefined;
      const state = isWaiting ? 'waiting' : this.isRunning(name) ? 'running' : 'standby';
      const lastError = this.lastErrorOf(name);
      return { name, state, due, parked, oldest, ...(lastError && { lastError: { ...lastError } }) };
    });
  }

  /** Reads an outbox table in the committed state. */
  read<A>(table: string, query: (rows: UntypedTableReader) => A): A {
    return this.#parts.views.read((db) =>
      query((db as unknown as Readonly<Record<string, UntypedTableReader>>)[table]!),
    );
  }

  /** True if only a newer release handles the delivery. A release is always recorded before its first delivery. */
  #isLeft({ effect, type }: DeliveryRow): boolean {
    return this.#parts.newerEffects().get(effect)?.has(type) === true;
  }

  get #current(): OutboxContent {
    this.#content ??= this.#readAll();
    return this.#content;
  }

  #readAll(): OutboxContent {
    const queues = new Map<string, DeliveryQueue>();
    const effects = this.read(EFFECTS_TABLE, (rows) => [...(rows.scan() as Iterable<EffectRow>)]);
    this.read(DELIVERIES_TABLE, (rows) => {
      for (const row of rows.scan('inOrder') as Iterable<DeliveryRow>) {
        const queue = queues.getOrInsertComputed(row.effect, () => new DeliveryQueue());
        queue.put(row, this.#isLeft(row));
      }
    });
    return { queues, effects: new Map(effects.map((row) => [row.name, row])) };
  }
}
