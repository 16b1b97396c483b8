// An entry carries a stamp: its proposer's applied index, and the state hash at that index. A machine that computed
// another hash when it applied the entry of that index halts. A machine without such a hash skips the comparison.
// See src/log/format/format.md for the layout of a stamp.

import { crc32c, MemoirError } from '../core/facade.js';
import type { MachineSetup } from '../store/facade.js';
import { STAMP_BYTES, STAMPED_RULES } from './command-encoding.js';
import type { DefinitionGate } from './definition-gate.js';
import type { EntryIndexes } from './entry-indexes.js';

const LOG_AT = 8;
const HASH_AT = 12;

const ADVICE =
  'Either of them can be wrong, for example after a handler or a fold was edited. The machine has halted: give all ' +
  'machines the same program, and a snapshot of the state that you trust (see docs/cluster/create-fsm.md)';

export class HashCheck {
  readonly #setup: MachineSetup;
  readonly #gate: DefinitionGate;
  readonly #indexes: EntryIndexes;
  readonly #stamp = new Uint8Array(STAMP_BYTES);
  readonly #view = new DataView(this.#stamp.buffer);
  #lineage: { readonly name: string; readonly checksum: number } | undefined;

  constructor(setup: MachineSetup, gate: DefinitionGate, indexes: EntryIndexes) {
    this.#setup = setup;
    this.#gate = gate;
    this.#indexes = indexes;
  }

  /** The stamp of an applied index, which the next call overwrites; undefined if the machine has no hash to compare. */
  stampAt(index: number): Uint8Array | undefined {
    // A restore can convert the state, and unrecorded definitions can change at any restore. Both change the hash.
    if (index <= (this.#gate.restoredIndex ?? 0) || !this.#gate.isRecorded) return undefined;
    if (this.#setup.rules!.nextVersion < STAMPED_RULES) return undefined;
    const offset = this.#indexes.find(index);
    const words = offset === undefined ? undefined : this.#setup.hashWordsAt(offset);
    if (words === undefined) return undefined;
    this.#view.setFloat64(0, index, true);
    // A retry can reach another log, as after `restoreBackup`. There, the index has another lineage or another time.
    this.#view.setUint32(LOG_AT, this.#lineageChecksum() ^ this.#setup.timeOf(offset!), true);
    for (let i = 0; i < words.length; i++) this.#view.setUint32(HASH_AT + 4 * i, words[i]!, true);
    return this.#stamp;
  }

  /** The error that halts the machine at an entry with this stamp, if any. @param applied the index before the entry */
  compare(stamp: Uint8Array, entryIndex: number, applied: number): MemoirError | undefined {
    this.#stamp.set(stamp);
    const index = this.#view.getFloat64(0, true);
    const own = Number.isInteger(index) && index <= applied ? this.stampAt(index) : undefined;
    if (own === undefined) return undefined;
    let equalBytes = 0;
    while (equalBytes < STAMP_BYTES && own[equalBytes] === stamp[equalBytes]) equalBytes++;
    const isOfOtherLog = equalBytes < HASH_AT;
    if (isOfOtherLog || equalBytes === STAMP_BYTES) return undefined;
    const problem =
      `entry ${entryIndex}: its proposer had the state hash ${stamp.subarray(HASH_AT).toHex()} at index ${index}, ` +
      `but this machine had ${own.subarray(HASH_AT).toHex()}`;
    return new MemoirError('EntryInvalid', `${problem}. ${ADVICE}`, { reason: 'StateDiffers', offset: entryIndex });
  }

  #lineageChecksum(): number {
    const name = this.#setup.clusterLineage ?? '';
    if (this.#lineage?.name !== name) this.#lineage = { name, checksum: crc32c(new TextEncoder().encode(name)) };
    return this.#lineage.checksum;
  }
}
