import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import type { ErasureParts } from '../erasure-parts.js';
import { LISTED_MAX, type Findings, type Place } from '../findings.js';
import type { History } from '../storage/history.js';
import { rowId, type RowPatch } from '../targets/erasure-plan.js';
import { RowPatches } from '../targets/row-patches.js';
import { byteSearch, rowSearch, type ByteSearch } from '../texts/byte-search.js';
import { fixedTextsOf } from '../texts/fixed-texts.js';
import { foldCase } from '../texts/letter-case.js';
import { ERASED_TEXT, isLongEnough, textsIn } from '../texts/old-texts.js';
import { textFinder, type FindTexts } from '../texts/text-search.js';

interface CascadedText {
  /** The table of the first erased row that contained the text. */
  readonly table: string;
  /** The offset of the batch that wrote the text to that row; 0 if that batch is not retained. */
  readonly since: number;
  /** Where the text remains. The rows are by `rowId`. */
  readonly rows: Map<string, { readonly table: string; readonly key: unknown }>;
  readonly places: Place[];
  /** True if another row of `table` contains the text, or if a row of any table contained it earlier. */
  isForeign: boolean;
}

/**
 * Reports where strings from rows erased by `cascade` still occur. These strings are never replaced, because not all
 * are personal: an order has its customer's street, but also a product name.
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

  /**
   * Records where the texts occur in `data`. Skips data that declare their personal fields: the rest is not personal.
   */
  searchData(data: unknown, place: Place, isDeclared: boolean): void {
    if (isDeclared) return;
    for (const { places } of this.#textsIn(data)) if (places.length < LISTED_MAX) places.push(place);
  }

  /** Records which texts occur in a row. @param since the offset of the batch that wrote the row; 0 if unknown */
  searchRow(table: string, key: unknown, row: Row, since: number): void {
    for (const text of this.#textsIn(row)) {
      const id = rowId(table, key);
      if (text.rows.has(id) || text.rows.size === LISTED_MAX) continue;
      text.rows.set(id, { table, key });
      text.isForeign ||= table === text.table || since < text.since;
    }
  }

  report(findings: Findings): void {
    for (const { table, rows, places, isForeign } of this.#texts.values()) {
      if (isForeign) continue;
      for (const row of rows.values()) findings.addRemaining(row.table, row.key);
      for (const place of places) findings.addDoubt({ ...place, reason: 'undeclared', isReplaced: false, table });
    }
  }

  #add(table: string, row: Row, since: number): void {
    const { engine, settings } = this.#parts;
    const { primaryKey, shape } = engine.tables.get(table)!.definition;
    const keyFields = [...primaryKey, ...settings.references.from(table).flatMap(({ fields }) => fields)];
    const values = Object.entries(row).flatMap(([field, value]) => (keyFields.includes(field) ? [] : [value]));
    for (const text of textsIn(values)) {
      const isCommon = text === ERASED_TEXT || !isLongEnough(text) || fixedTextsOf(shape).literals.has(text);
      if (isCommon || this.#texts.has(foldCase(text))) continue;
      this.#texts.set(foldCase(text), { table, since, rows: new Map(), places: [], isForeign: false });
      this.#find = undefined;
    }
  }

  #textsIn(data: unknown): readonly CascadedText[] {
    if (this.#texts.size === 0) return [];
    const find = (this.#find ??= textFinder([...this.#texts.keys()]));
    return [...textsIn(data)].flatMap((text) => find(foldCase(text)).map(({ found }) => this.#texts.get(found)!));
  }
}
