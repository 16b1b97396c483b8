import * as t from 'io-ts';

import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { plainTable } from '../../codecs/definitions/table.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { isDate } from '../../codecs/values/is-date.js';
import { cloneData, copyPlain, isPlainObject, setOwn } from '../../codecs/values/plain-data.js';
import { plainToJson } from '../../codecs/values/plain-json.js';
import type { OutcomeRules } from '../../core/outcome-rules.js';
import type { UntypedTableWriter } from '../../txn/writes/table-writer.js';

/** What durable operators need of the subscription in which they run. */
export interface DurableRun {
  readonly rules: OutcomeRules;
  /** Returns the table of states in the current batch. Stops the pipeline and throws if there is no batch. */
  readonly writer: () => UntypedTableWriter;
  /** Returns a number that identifies the current event or change. */
  readonly inputId: () => number;
  readonly isSubscribing: () => boolean;
  /** False in a batch in which operators pass on only copies of their states: see `copyingBatches`. */
  readonly keepsIdentity: () => boolean;
  /** Stops the pipeline, even if an operator catches the error. */
  readonly fail: (cause: unknown) => void;
}

export const stateTableName = (pipeline: string): string => `${pipeline}State`;

/** A row has one state of an operator. Its `key` is the result of `per` as JSON, or empty. */
export function stateTable(): Table {
  const row = t.strict({ operator: t.string, key: t.string, state: t.unknown });
  return plainTable(row, { primaryKey: ['operator', 'key'] });
}

/** The states of one durable operator, by key. Undefined means that a key has no state. */
export class OperatorStates {
  readonly #name: string;
  readonly #run: DurableRun;
  /** The states that were set during the subscription. Every subscription sets them again, so they are not stored. */
  #initial: Map<string, unknown> | undefined;

  constructor(name: string, run: DurableRun) {
    this.#name = name;
    this.#run = run;
  }

  keyOf(per: unknown): string {
    if (per === undefined) return '';
    return per === 0 ? '0' : plainToJson(this.#toData(per, 'key')); // −0 is the same key as 0, as in a Map
  }

  /** Returns a copy of the state. */
  get(key: string): unknown {
    return sortedCopy(this.#current(key));
  }

  set(key: string, given: unknown): void {
    const state = this.#toData(given, 'state');
    if (this.#run.isSubscribing()) return void (this.#initial ??= new Map()).set(key, state);
    if (equalPlain(state, this.#current(key))) return;
    const table = this.#run.writer();
    // A row without a state hides the initial one.
    if (state === undefined && this.#initial?.has(key) !== true) table.delete([this.#name, key]);
    else table.put({ operator: this.#name, key, state });
  }

  #current(key: string): unknown {
    const row = this.#run.isSubscribing() ? undefined : this.#run.writer().get([this.#name, key]);
    return row === undefined ? this.#initial?.get(key) : row['state'];
  }

  /** Copies a value as plain data, or stops the pipeline. */
  #toData(value: unknown, role: string): unknown {
    try {
      return value === undefined ? undefined : copyPlain(value, 'RowInvalid');
    } catch (error) {
      const cause = toMemoirError(error, `the ${role} of the durable operator "${this.#name}"`);
      this.#run.fail(cause);
      throw cause;
    }
  }
}

/**
 * Copies a value as it is read from a log or a snapshot, so that a restart changes no result: its properties are
 * sorted, and none is undefined. What is not plain data stays as it is, and is refused when it is stored.
 */
export function sortedCopy<A>(value: A): A {
  if (Array.isArray(value)) return value.map(sortedCopy) as A;
  if (isDate(value) || value instanceof Uint8Array) return cloneData(value);
  if (!isPlainObject(value)) return value;
  const copy = {};
  for (const name of Object.keys(value).sort())
    if (value[name] !== undefined) setOwn(copy, name, sortedCopy(value[name]));
  return copy as A;
}
