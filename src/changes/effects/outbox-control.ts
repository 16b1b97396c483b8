import { cloneData } from '../../codecs/values/plain-data.js';
import { DELIVERIES_TABLE, EFFECTS_TABLE } from '../../codecs/schema/table-roles.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Feed } from '../../log/memory/feed.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { Warn } from '../../platform/warnings.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { DeliveryRow, EffectRow } from './outbox-tables.js';
import type { Delivery, StoreEffects } from './control-types.js';
import type { OutboxReader } from './outbox-reader.js';
import type { OutboxLog } from './outbox-writer.js';

/** The deliveries that one batch discards. */
const DISCARDED_MAX = 1000;

export interface OutboxControlParts {
  readonly reader: OutboxReader;
  readonly writer: OutboxLog;
  readonly feed: Feed;
  readonly warn: Warn;
  /** Resolves when nothing is due. */
  readonly idle: () => Promise<void>;
}

/** Implements `store.effects`. */
export class OutboxControl implements StoreEffects {
  readonly #parts: OutboxControlParts;

  constructor(parts: OutboxControlParts) {
    this.#parts = parts;
  }

  due(effect?: string): readonly Delivery[] {
    return this.#list('inOrder', effect).filter(({ parked }) => parked === undefined);
  }

  parked(effect?: string): readonly Delivery[] {
    return this.#list('parked', effect);
  }

  async retry(key: string): Promise<void> {
    const { effect, parked } = this.#deliveryOf(key);
    if (parked === undefined) throw invalid(`the delivery ${show(key)} is not parked, so it is tried again by itself`);
    await this.#parts.writer.commit(effect, () => ({ kind: 'retry', key }));
  }

  async skip(key: string): Promise<void> {
    const { effect } = this.#deliveryOf(key);
    await this.#parts.writer.commit(effect, () => ({ kind: 'skip', key }));
  }

  async resume(effect: string, options: Parameters<StoreEffects['resume']>[1]): Promise<void> {
    checkOptions('resume', options, ['from']);
    const from = startTime(options.from);
    const mismatch = this.#parts.reader.environmentMismatch();
    if (mismatch !== undefined) throw invalid(mismatch);
    const former = this.#parts.reader.formerLog(effect);
    if (former === undefined) throw invalid(`the effect ${show(effect)} is not waiting: it goes on by itself`);
    const { reader, writer, feed } = this.#parts;
    const { lineage } = reader;
    if (options.from === 'restore') await this.#discardRestored(effect, former);
    const deliver = (batch: AnyBatch): void => this.#warnOfDropped(effect, former, batch);
    const stopListening = options.from === 'latest' ? feed.add({ deliver }) : undefined;
    await writer.commit(effect, () => ({ kind: 'resume', lineage, from })).finally(stopListening);
  }

  async idle(): Promise<void> {
    return this.#parts.idle();
  }

  /** Records the deliveries from before the restore as done. */
  async #discardRestored(effect: string, former: string): Promise<void> {
    const { reader, writer } = this.#parts;
    const outcomes = reader
      .read(DELIVERIES_TABLE, (rows) => rowsOf(rows, 'inOrder', effect))
      .filter((row) => row.parked === undefined && !reader.isAfterRestore(row, former))
      .map(({ key }) => ({ key, parked: null }));
    for (let i = 0; i < outcomes.length; i += DISCARDED_MAX)
      await writer.commit(effect, () => ({ kind: 'outcomes', outcomes: outcomes.slice(i, i + DISCARDED_MAX) }));
  }

  /** Counts in the batch that resumes the effect, since deliveries can be added until that is committed. */
  #warnOfDropped(effect: string, former: string, { changes }: AnyBatch): void {
    const { reader, warn } = this.#parts;
    if (!changes.some(({ table, after }) => table === EFFECTS_TABLE && (after as EffectRow).name === effect)) return;
    const actual = changes
      .filter(({ table, after }) => table === DELIVERIES_TABLE && after === undefined)
      .map(({ before }) => before as DeliveryRow)
      .filter((row) => row.effect === effect && reader.isAfterRestore(row, former)).length;
    if (actual === 0) return;
    const message = (): string =>
      `resuming the effect ${effect} from 'latest' has dropped ${actual} of the deliveries that were added after the ` +
      "restore, which it had never attempted. Use from: 'restore' to drop only the earlier ones";
    warn('DeliveriesDropped', { effect, actual, lineage: reader.lineage }, message);
  }

  #list(index: string, effect: string | undefined): readonly Delivery[] {
    return this.#parts.reader.read(DELIVERIES_TABLE, (rows) => rowsOf(rows, index, effect).map(deliveryOf));
  }

  #deliveryOf(key: string): DeliveryRow {
    const row = typeof key === 'string' ? this.#parts.reader.delivery(key) : undefined;
    if (row === undefined) throw invalid(`there is no delivery ${show(key)}: it is over, or was skipped`);
    return row;
  }
}

function rowsOf(rows: UntypedTableReader, index: string, effect: string | undefined): readonly DeliveryRow[] {
  const range = effect === undefined ? {} : { prefix: [effect] };
  return [...(rows.scan(index, range) as Iterable<DeliveryRow>)];
}

function deliveryOf({ key, effect, type, data, stream, position, at, meta, parked }: DeliveryRow): Delivery {
  return cloneData({ key, effect, event: { type, data, stream, position }, at, meta, parked });
}

/** The time of the oldest event to deliver. */
function startTime(from: unknown): number {
  if (from === 'earliest' || from === 'restore') return Number.MIN_SAFE_INTEGER;
  if (from === 'latest') return Number.MAX_SAFE_INTEGER;
  if (from instanceof Date && !Number.isNaN(from.getTime())) return from.getTime();
  throw invalid(`from must be 'earliest', 'restore', 'latest' or a Date, got ${show(from)}`);
}

function invalid(message: string): MemoirError {
  return new MemoirError('OptionInvalid', message);
}
