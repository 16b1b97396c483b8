import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { Findings, Place } from '../findings.js';
import type { ErasurePlan } from '../targets/erasure-plan.js';
import { byteSearch, type ByteSearch } from '../texts/byte-search.js';
import { fixedTextsOf, type FixedTexts } from '../texts/fixed-texts.js';
import { doubtfulTexts, TextReplacer, type DoubtfulTexts } from '../texts/text-replacer.js';

/** Reports where the row's old strings remain because the caller's `texts` option omits them. */
export class UnchosenTexts {
  readonly mayBeIn: ByteSearch;
  readonly #tables: ErasureParts['engine']['tables'];
  readonly #findings: Findings;
  readonly #distinctive: TextReplacer;
  readonly #doubtful: DoubtfulTexts;

  constructor({ engine }: ErasureParts, { texts, spared }: Pick<ErasurePlan, 'texts' | 'spared'>, findings: Findings) {
    this.mayBeIn = byteSearch(texts.map(({ old }) => old));
    this.#tables = engine.tables;
    this.#findings = findings;
    this.#distinctive = new TextReplacer(
      texts.filter(({ isEverywhere }) => isEverywhere),
      spared,
    );
    this.#doubtful = doubtfulTexts({ texts, spared });
  }

  searchData(data: unknown, place: Place, isDeclared: boolean, fixed?: FixedTexts): void {
    for (const [reason, texts] of [['undeclared', this.#distinctive] as const, ...(isDeclared ? [] : this.#doubtful)])
      if (texts.isIn(data, fixed)) this.#findings.addDoubt({ ...place, reason, isReplaced: false });
  }

  searchRow(table: string, key: unknown, row: Row): void {
    const state = this.#tables.get(table);
    if (this.#distinctive.isIn(row, state && fixedTextsOf(state.definition.shape)))
      this.#findings.addRemaining(table, key);
  }
}
