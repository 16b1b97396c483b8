// A machine without a release takes its outcome rules from its log. The first entry with the mark of the current rules
// switches to them for good, and its batch records that. Entries before it get the rules of version 0.
//
// A machine marks the entries that it encodes unless it has applied older ones and has not switched. So a new log
// begins with the current rules, and an older one waits for its operator.

import { json } from '../../codecs/json/json-codec.js';
import { lockDates } from '../../codecs/values/read-only-dates.js';
import { protect } from '../../codecs/values/protect.js';
import { guardRow } from '../../codecs/values/row-guards.js';
import { CURRENT_RULES, type OutcomeRules } from '../../core/outcome-rules.js';
import { guardBatch } from '../../log/batches/defensive-copies.js';
import { recordRulesVersion } from '../../log/system-catalog/rules.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';
import { rulesIn, type UnrecordedRules } from './recorded-rules.js';
import { summarizeSnapshot } from './snapshot-summary.js';

export class RuleSwitch {
  readonly #parts: EncodingParts;
  readonly #unrecorded: UnrecordedRules;
  /** True until the machine applies a command, or gets a state with entries. */
  #isUndecided = true;

  constructor(parts: EncodingParts, unrecorded: UnrecordedRules) {
    this.#parts = parts;
    this.#unrecorded = unrecorded;
    parts.transactions.hooks.add('stamp', (tx) => {
      if (!this.#isUndecided && this.isCurrent) recordRulesVersion(tx, CURRENT_RULES.version);
    });
    this.adoptState();
  }

  get isCurrent(): boolean {
    return this.#parts.settings.rules.version === CURRENT_RULES.version;
  }

  /** Call before the command of an entry is decoded. */
  beforeCommand(isMarked: boolean): void {
    if (isMarked && !this.isCurrent) this.#switchRows();
    else if (!isMarked && this.#isUndecided) this.#use(rulesIn(this.#parts.metadata.settings, this.#unrecorded));
    this.#isUndecided = false;
  }

  /** Takes the rules of a snapshot before it is loaded, since they say whether its rows are frozen. */
  beforeRestore(bytes: Uint8Array, codec: ByteCodec = this.#parts.settings.codec): void {
    this.#use(rulesIn(summarizeSnapshot(bytes, [json, codec]).sequences, this.#unrecorded));
  }

  /** Takes the rules of the present state. Call after a restore, even a failed one. */
  adoptState(): void {
    const { log, metadata } = this.#parts;
    this.#isUndecided = log.head === 0;
    const rules = this.#isUndecided ? CURRENT_RULES : rulesIn(metadata.settings, this.#unrecorded);
    if (rules === CURRENT_RULES && !this.isCurrent) this.#switchRows();
    else this.#use(rules);
  }

  #use(rules: OutcomeRules): void {
    Object.assign(this.#parts.settings.rules, rules);
  }

  /** Guards what is in memory as a restore would, so that a command that modifies it fails on every machine. */
  #switchRows(): void {
    const { engine, log, metadata, settings } = this.#parts;
    this.#use(CURRENT_RULES);
    // In development mode, callers get cached copies of what has a mutable Date.
    const lockCopy = (value: unknown): void => void (settings.development && lockDates(protect(value)));
    for (const { rows } of engine.tables.values())
      for (const [, row] of rows.entries()) {
        lockCopy(row);
        guardRow(row, CURRENT_RULES);
      }
    for (let offset = Math.min(log.floor, log.head); offset <= log.head; offset++) {
      const batch = log.find(offset) ?? metadata.newest;
      lockCopy(batch);
      if (batch !== undefined) guardBatch(batch, CURRENT_RULES);
    }
  }
}
