import type { Row } from '../../../codecs/definitions/index-definition.js';
import { systemTableOf } from '../../../codecs/schema/table-roles.js';
import type { AnyBatch, AnyEvent, Meta } from '../../../log/batch.js';
import { withoutRecording } from '../../../log/batches/command-record.js';
import type { EventDefinition } from '../../../codecs/definitions/event.js';
import type { EventRow } from '../../events/stream-state/stream-tables.js';
import { storedRecordOf } from '../../recorded-commands/stored-record.js';
import { commandOfTimer, type CommandData } from '../../timers/timer-row.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { Place } from '../findings.js';
import { fixedTextsOf, type FixedTexts } from '../texts/fixed-texts.js';

/** Looks for texts that an erasure does not replace. */
export interface TextSearch {
  /** Searches data outside the application's tables, such as events and `meta`. */
  searchData(data: unknown, place: Place, isDeclared: boolean, fixed?: FixedTexts): void;
  searchRow(table: string, key: unknown, row: Row, since: number): void;
}

/** Runs the searches on the data that remain after an erasure. Skips projection rows, since they are derived. */
export class Leftovers {
  readonly #events: ReadonlyMap<string, EventDefinition>;
  readonly #tables: ErasureParts['engine']['tables'];
  readonly #searches: readonly TextSearch[];
  readonly #projected: ReadonlySet<string>;

  constructor({ settings, engine }: ErasureParts, searches: readonly TextSearch[]) {
    this.#events = settings.events;
    this.#tables = engine.tables;
    this.#searches = searches;
    this.#projected = new Set(settings.projections.flatMap(({ tables }) => [...tables.keys()]));
  }

  /** Call with the batches in their order. */
  searchBatch({ offset, id, meta, events, changes }: AnyBatch): void {
    this.#searchData(id, { offset, place: 'id' });
    this.#searchMeta(meta, offset);
    for (const event of events) this.#searchEvent(event, offset);
    for (const { table, key, before, after } of changes) {
      this.searchRow(table, key, before, offset);
      this.searchRow(table, key, after, offset, offset);
    }
  }

  /** @param since the batch that wrote the row, if that is known */
  searchRow(table: string, key: unknown, row: Row | undefined, offset: number, since = 0): void {
    if (row === undefined || this.#projected.has(table)) return;
    const copies = systemTableOf(this.#tables.get(table))?.copies;
    if (copies === undefined) for (const search of this.#searches) search.searchRow(table, key, row, since);
    else if (copies === 'events') this.#searchEventCopy(row as EventRow);
    else this.#searchData(row, { offset, place: copies === 'outcomes' ? 'meta' : 'stream' });
  }

  #searchEventCopy(row: EventRow): void {
    const { offset, type, meta, parked, timerKey } = row as EventRow & Row;
    const { input, inputRules } = row.data as CommandData;
    if (commandOfTimer(row) === undefined) this.#searchEvent(row, offset);
    else this.#searchData(input, { offset, place: 'meta' }, inputRules !== undefined);
    this.#searchMeta(meta, offset);
    this.#searchData([parked, timerKey], { offset, place: 'event', event: type });
  }

  #searchMeta(meta: Meta, offset: number): void {
    const { erases: _, ...given } = withoutRecording(meta);
    const record = storedRecordOf(meta);
    this.#searchData([given, record?.id, record?.user], { offset, place: 'meta' });
    this.#searchData(record?.input, { offset, place: 'meta' }, record?.inputRules !== undefined);
  }

  #searchEvent({ type: event, data, stream }: Omit<AnyEvent, 'position'>, offset: number): void {
    const shape = this.#events.get(event)?.shape;
    this.#searchData(data, { offset, place: 'event', event }, shape !== undefined, shape && fixedTextsOf(shape));
    this.#searchData(stream, { offset, place: 'stream', event });
  }

  #searchData(data: unknown, place: Place, isDeclared = false, fixed?: FixedTexts): void {
    for (const search of this.#searches) search.searchData(data, place, isDeclared, fixed);
  }
}
