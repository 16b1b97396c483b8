// A machine without a release takes its outcome rules from its log. It switches to newer rules for good at the
// operator's command, or at a marked command that begins the log, and that batch records their version. Earlier entries
// get the rules of version 0.
//
// An empty machine marks its commands, since it cannot know its log. In a log with older rules they are skipped, so
// that no machine applies what one that knows only those rules cannot.

import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { protect } from '../../codecs/values/protect.js';
import { lockDates } from '../../codecs/values/read-only-dates.js';
import { guardRow } from '../../codecs/values/row-guards.js';
import { CURRENT_RULES, type OutcomeRules } from '../../core/outcome-rules.js';
import { guardBatch } from '../../log/batches/defensive-copies.js';
import { recordRulesVersion } from '../../log/system-catalog/rules.js';
import type { EncodingParts } from '../../snapshots/encoding/encoding-feature.js';
import { rulesIn, switchedRules, type UnrecordedRules } from './recorded-rules.js';
import { summarizeSnapshot } from './snapshot-summary.js';

export class RuleSwitch {
  readonly #parts: EncodingParts;
  readonly #unrecorded: UnrecordedRules;
  /** The version to which the log has switched. */
  #version = 0;

  constructor(parts: EncodingParts, unrecorded: UnrecordedRules) {
    this.#parts = parts;
    this.#unrecorded = unrecorded;
    parts.transactions.hooks.add('stamp', (tx) => {
      if (this.#version > 0) recordRulesVersion(tx, this.#version);
    });
    this.adoptState();
  }

  get hasSwitched(): boolean {
    return this.#version > 0;
  }

  /** The version of the rules that the next command gets if it is marked with that version. */
  get nextVersion(): number {
    return this.#version === 0 && this.#isBlank ? CURRENT_RULES.version : this.#version;
  }

  /** True if no command has left a trace. It reads only what a snapshot has, so all machines agree. */
  get #isBlank(): boolean {
    const { engine, metadata } = this.#parts;
    if (metadata.newest?.meta['command'] !== undefined || metadata.settings.size + metadata.streams.size > 0)
      return false;
    return [...engine.tables.values()].every((table) => table.rowCountAt(engine.version) === 0);
  }

  /**
   * Call before the command of an entry is decoded. Returns false if the entry must be skipped.
   *
   * @param mark the version with which the command is marked, or 0
   */
  beforeCommand(mark: number, isSwitch: boolean): boolean {
    const { settings, metadata } = this.#parts;
    // memoir 0.13 does not mark its switch.
    const isOfOperator = isSwitch && mark !== 1;
    if (mark > this.#version && !isOfOperator && !this.#isBlank) return false;
    this.#version = Math.max(this.#version, mark, isSwitch ? 1 : 0);
    if (this.#version === settings.rules.version) return true;
    if (this.#version > 0) this.#switchTo(switchedRules(this.#version, this.#unrecorded));
    else this.#use(rulesIn(metadata.settings, this.#unrecorded));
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
    this.#version = recorded.version;
    if (recorded.version > 0) this.#switchTo(recorded);
    else if (log.head === 0) this.#switchTo(CURRENT_RULES);
    else this.#use(recorded);
  }

  #use(rules: OutcomeRules): void {
    Object.assign(this.#parts.settings.rules, rules);
  }

  /** Guards what is in memory as a restore would, so that a command that modifies it fails on every machine. */
  #switchTo(rules: OutcomeRules): void {
    const { engine, log, metadata, settings } = this.#parts;
    const isGuarded = settings.rules.version > 0;
    this.#use(rules);
    if (isGuarded) return;
    // In development mode, callers get cached copies of what has a mutable Date.
    const lockCopy = (value: unknown): void => void (rules.mode === 'development' && lockDates(protect(value)));
    for (const { rows } of engine.tables.values())
      for (const [, row] of rows.entries()) {
        lockCopy(row);
        guardRow(row, rules);
      }
    for (let offset = Math.min(log.floor, log.head); offset <= log.head; offset++) {
      const batch = log.find(offset) ?? metadata.newest;
      lockCopy(batch);
      if (batch !== undefined) guardBatch(batch, rules);
    }
  }
}
