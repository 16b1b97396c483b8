import type { Row } from '../../../codecs/definitions/index-definition.js';
import { systemTableOfRow } from '../../../codecs/schema/table-roles.js';
import type { AnyBatch, AnyChange, AnyEvent } from '../../../log/batch.js';
import { ERASED_TEXT } from '../../../log/erasure/erased-ids.js';
import { withoutRecording } from '../../../log/batches/command-record.js';
import { storedRecordOf } from '../../../commands/recorded-commands/stored-record.js';
import { commandOfTimer, type TimerRow } from '../../../commands/timers/timer-row.js';
import type { ErasureParts } from '../erasure-parts.js';
import { givenMeta } from '../redacting/data-redactor.js';
import type { History } from '../storage/history.js';
import { rowId, type RowPatch } from '../targets/erasure-plan.js';
import { RowPatches } from '../targets/row-patches.js';
import { byteSearch, rowSearch, type ByteSearch } from '../texts/byte-search.js';
import { fixedTextsOf } from '../texts/fixed-texts.js';
import { foldCase } from '../texts/letter-case.js';
import { isLongEnough, textsIn } from '../texts/old-texts.js';
import { textFinder, type FindTexts } from '../texts/text-search.js';
import type { Site } from './found-places.js';
import type { PlaceEraser } from './place-eraser.js';
import {
  fieldsOf,
  IN_IDS,
  IN_META,
  IN_RESULTS,
  IN_STREAMS,
  IN_UNDEFINED,
  inCommand,
  inEvent,
  nameOf,
  type Place,
} from './place-names.js';

/** The most occurrences that are remembered of each text. */
const SITES_MAX = 1000;

interface CascadedText {
  /** The table of the first erased row that contained the text. */
  readonly table: string;
  /** The offset of the batch that wrote the text to that row; 0 if that batch is not retained. */
  readonly since: number;
  /** Where the text remains. */
  readonly sites: Map<string, readonly [Place, Site]>;
  /** True if another row of `table` contains the text, or if a row of any table contained it earlier. */
  isForeign: boolean;
}

/**
 * Finds where strings from rows erased by `cascade` still occur. Not all of them are personal: an order has its
 * customer's street, but also a product name. So those that other rows had first are left out.
 */
export class CascadedTexts {
  readonly #parts: ErasureParts;
  readonly #cascaded: RowPatches;
  /** Keyed by the case-folded text. */
  readonly #texts = new Map<string, CascadedText>();
  #find: FindTexts | undefined;

  constructor(parts: ErasureParts, cascaded: readonly RowPatch[]) {
    this.#parts = parts;
    this.#cascaded = new RowPatches(cascaded);
  }

  /**
   * Collects the texts, and returns the search for the batches that have one.
   *
   * @param deletion what deleting the erased row changes
   */
  async read(history: History, deletion: readonly AnyChange[]): Promise<ByteSearch> {
    const { tables } = this.#parts.engine;
    const rows = this.#cascaded.all.map(({ table, key }) => ({ table: tables.get(table)!, key }));
    if (rows.length > 0) await history.forEachBatch((batch) => this.collect(batch), rowSearch(rows));
    this.collect({ offset: history.head + 1, changes: deletion });
    return byteSearch([...this.#texts.keys()]);
  }

  /** Call with the batches in their order. */
  collect({ offset, changes }: Pick<AnyBatch, 'offset' | 'changes'>): void {
    for (const { table, key, before, after } of changes) {
      if (before !== undefined && this.#cascaded.isGone(table, key, offset - 1)) this.#add(table, before, 0);
      if (after !== undefined && this.#cascaded.isGone(table, key, offset)) this.#add(table, after, offset);
    }
  }

  /** Searches a redacted batch. */
  searchBatch({ offset, id, meta, events, changes }: AnyBatch): void {
    if (this.#texts.size === 0) return;
    this.#search(id, IN_IDS, { offset });
    for (const event of events) this.#searchEvent(event, { offset });
    const record = storedRecordOf(meta);
    this.#search(givenMeta(withoutRecording(meta)), IN_META, { offset });
    if (record !== undefined) this.#search(record.input, inCommand(record.name), { offset });
    for (const { table, key, before, after } of changes) {
      this.searchRow(table, key, before, offset);
      this.searchRow(table, key, after, offset, offset);
    }
  }

  /** @param since the offset of the batch that wrote the row; 0 if unknown */
  searchRow(table: string, key: unknown, row: Row | undefined, offset: number, since = 0): void {
    const { engine, settings } = this.#parts;
    if (row === undefined || this.#texts.size === 0) return;
    const copies = systemTableOfRow(table, row)?.copies;
    // A timer, a delivery or a stream as state counts with the batch that has written its event.
    if (copies === 'events') return this.#searchEvent(row as TimerRow, { offset: (row as TimerRow).offset });
    if (settings.derivedTables.has(table)) return;
    const site = { offset, row: rowId(table, key) };
    if (copies === 'outcomes') return void this.#search([row['value'], row['refusal']], IN_RESULTS, site);
    for (const field of fieldsOf(engine.tables.get(table)?.definition.shape))
      for (const text of this.#search(row[field], [table, field], site))
        text.isForeign ||= table === text.table || since < text.since;
  }

  report(places: PlaceEraser): void {
    for (const { sites, isForeign } of this.#texts.values()) {
      for (const [place, site] of isForeign ? [] : sites.values()) {
        places.found.add(place, site, 'keep');
        if (place === IN_RESULTS && !places.isNamed(place)) places.found.add(place, site, 'eraseIn');
      }
    }
  }

  #searchEvent(
    { type, data, stream }: Pick<AnyEvent, 'type' | 'data'> & { readonly stream?: unknown },
    site: Site,
  ): void {
    this.#search(stream, IN_STREAMS, site);
    const command = commandOfTimer({ type });
    if (command !== undefined) return void this.#search(data['input'], inCommand(command), site);
    const shape = this.#parts.settings.events.get(type)?.shape;
    for (const [field, value] of Object.entries(data)) {
      const texts = [...textsIn(value)].filter(
        (text) => shape === undefined || !fixedTextsOf(shape).literals.has(text),
      );
      this.#search(texts, fieldsOf(shape).includes(field) ? [inEvent(type), field] : IN_UNDEFINED, site);
    }
  }

  /** Returns the texts that are new at this site. */
  #search(data: unknown, place: Place, site: Site): readonly CascadedText[] {
    const id = `${nameOf(place)} ${site.row ?? site.offset}`;
    const texts = this.#textsIn(data).filter(({ sites }) => !sites.has(id) && sites.size < SITES_MAX);
    for (const { sites } of texts) sites.set(id, [place, site]);
    return texts;
  }

  #add(table: string, row: Row, since: number): void {
    const { engine, settings } = this.#parts;
    const { primaryKey, shape } = engine.tables.get(table)!.definition;
    const keyFields = [...primaryKey, ...settings.references.from(table).flatMap(({ fields }) => fields)];
    const values = Object.entries(row).flatMap(([field, value]) => (keyFields.includes(field) ? [] : [value]));
    for (const text of textsIn(values)) {
      const isCommon = text === ERASED_TEXT || !isLongEnough(text) || fixedTextsOf(shape).literals.has(text);
      if (isCommon || this.#texts.has(foldCase(text))) continue;
      this.#texts.set(foldCase(text), { table, since, sites: new Map(), isForeign: false });
      this.#find = undefined;
    }
  }

  #textsIn(data: unknown): readonly CascadedText[] {
    const find = (this.#find ??= textFinder([...this.#texts.keys()]));
    return [...textsIn(data)].flatMap((text) => find(foldCase(text)).map(({ found }) => this.#texts.get(found)!));
  }
}
