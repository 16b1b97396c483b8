import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { Meta } from '../../log/batch.js';
import { RECORDING } from '../../log/batches/command-record.js';
import type { User } from '../sessions/caller.js';

/**
 * Why a recorded command cannot run again. `omitted`: the option `omit` has left a value out. `unread`: the server
 * refused the command before its handler ran, for example because of an invalid input. `unstorable`: a value was too
 * large or not plain data. `erased`: an erasure has changed the record or its batch. `builtIn`: an undo or a redo.
 */
export type IncompleteReason = 'omitted' | 'unread' | 'unstorable' | 'erased' | 'builtIn';

/** The values of a transaction from which `tx.random` is seeded. */
export interface CommandRun {
  readonly offset: number;
  readonly at: number;
  readonly id?: string | undefined;
}

/** A declaration of personal fields with its key resolved, so that an erasure needs no definition of the command. */
export interface StoredRule {
  readonly table: string;
  readonly key: unknown;
  readonly keyFields: readonly string[];
  /** Each personal field, the field of the row that it comes from, and its replacement unless it is removed. */
  readonly fields: readonly (readonly [name: string, from: string, replacement?: unknown])[];
}

/** A record as it is in `meta`; see src/log/format/format.md. */
export interface StoredRecording {
  readonly name: string;
  readonly version: number;
  readonly id: string;
  readonly user: User & Readonly<Record<string, unknown>>;
  /** The fields listed in `record.user` that the user object lacked. */
  readonly unset?: readonly string[];
  /** Set if the user object had fields that `record.user` does not list. */
  readonly partialUser?: true;
  /** Set for `run` of a store or a node without an id: its answer is not stored. */
  readonly direct?: true;
  /** In a cluster: what the handler has got. */
  readonly entry?: { readonly index: number; readonly term: number };
  readonly input?: unknown;
  /** See `propertyOrder`. */
  readonly order?: readonly number[] | undefined;
  /** Absent if nothing is declared. */
  readonly inputRules?: readonly StoredRule[] | undefined;
  readonly userRules?: readonly StoredRule[] | undefined;
  /** For a rejected command: the transaction that failed, which is not the batch's transaction. */
  readonly run?: CommandRun | undefined;
  readonly incomplete?: IncompleteReason | undefined;
  /** Only a complete record has a checksum; see `checksumOf`. */
  readonly checksum?: number | undefined;
}

export function storedRecordOf(meta: Meta): StoredRecording | undefined {
  const record = meta[RECORDING];
  return isPlainObject(record) && isPlainObject(record['user']) ? (record as unknown as StoredRecording) : undefined;
}

/** A 16-bit checksum of a record's strings. It detects erasures by memoir 0.3, which does not mark the record. */
export function checksumOf(name: string, id: string, user: User, input: unknown): number {
  return (sumOfTexts(name) + sumOfTexts(id) + sumOfTexts(user) + sumOfTexts(input)) & 0xffff;
}

function sumOfTexts(value: unknown): number {
  let sum = 0;
  if (typeof value === 'string') {
    for (let i = 0; i < value.length; i++) sum = (31 * sum + value.charCodeAt(i)) & 0xffff;
  } else if (Array.isArray(value)) {
    for (const item of value) sum += sumOfTexts(item);
  } else if (isPlainObject(value)) {
    for (const name of Object.keys(value)) sum += sumOfTexts(name) + sumOfTexts(value[name]);
  }
  return sum;
}
