// A machine without a release takes its outcome rules from its log. It switches to the current rules for good at the
// operator's command, or at a marked command that begins the log, and that batch records it. Earlier entries get the
// rules of version 0.
//
// An empty machine marks its commands, since it cannot know its log. In an older log they are skipped, so that no
// machine applies what one that knows only version 0 cannot.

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
  #hasSwitched = false;

  constructor(parts: EncodingParts, unrecorded: UnrecordedRules) {
    this.#parts = parts;
    this.#unrecorded = unrecorded;
    parts.transactions.hooks.add('stamp', (tx) => {
      if (this.#hasSwitched) recordRulesVersion(tx, CURRENT_RULES.version);
    });
    this.adoptState();
  }

  get hasSwitched(): boolean {
    return this.#hasSwitched;
  }

  /** True if the next command would get the current rules, given their mark. */
  get isCurrent(): boolean {
    return this.#hasSwitched || this.#isBlank;
  }

  /** True if no command has left a trace. It reads only what a snapshot has, so all machines agree. */
  get #isBlank(): boolean {
    const { engine, metadata } = this.#parts;
    if (metadata.newest?.meta['command'] !== undefined || metadata.settings.size + metadata.streams.size > 0)
      return false;
    return [...engine.tables.values()].every((table) => table.rowCountAt(engine.version) === 0);
  }

  get #usesCurrent(): boolean {
    return this.#parts.settings.rules.version === CURRENT_RULES.version;
  }

  /** Call before the command of an entry is decoded. Returns false if the entry must be skipped. */
  beforeCommand(isMarked: boolean, isSwitch: boolean): boolean {
    if (this.#hasSwitched) return true;
    if (isMarked && !this.#isBlank) return false;
    this.#hasSwitched = isMarked || isSwitch;
    if (this.#hasSwitched) this.#switchRows();
    else if (this.#usesCurrent) this.#use(rulesIn(this.#parts.metadata.settings, this.#unrecorded));
    return true;
  }

  /** Takes the rules of a snapshot before it is loaded, since they say whether its rows are frozen. */
  beforeRestore(bytes: Uint8Array, codec: ByteCodec = this.#parts.settings.codec): void {
    this.#use(rulesIn(summarizeSnapshot(bytes, [json, codec]).sequences, this.#unrecorded));
  }

  /** Takes the rules of the current state. Call after a restore, even a failed one. */
  adoptState(): void {
    const { log, metadata } = this.#parts;
    const recorded = rulesIn(metadata.settings, this.#unrecorded);
    this.#hasSwitched = recorded === CURRENT_RULES;
    if (this.#hasSwitched || log.head === 0) this.#switchRows();
    else this.#use(recorded);
  }

  #use(rules: OutcomeRules): void {
    Object.assign(this.#parts.settings.rules, rules);
  }

  /** Guards what is in memory as a restore would, so that a command that modifies it fails on every machine. */
  #switchRows(): void {
    if (this.#usesCurrent) return;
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
