import type { Row } from '../../../codecs/definitions/index-definition.js';
import { COMMAND_IDS, OUTCOMES } from '../../../codecs/schema/table-roles.js';
import type { AnyBatch } from '../../../log/batch.js';
import { isErasedId } from '../../../log/erasure/erased-ids.js';
import { storedRecordOf } from '../../../commands/recorded-commands/stored-record.js';
import { textsIn } from '../texts/old-texts.js';
import type { RowPatches } from '../targets/row-patches.js';

/**
 * Tracks the outcomes of recorded commands whose declared fields are erased. An outcome can quote those fields in a
 * form that no search finds. The command record is only in the command's batch, but the outcome is also in the state,
 * in snapshots and in the batch that deletes it.
 */
export class ErasedOutcomes {
  readonly #ids: Set<string>;

  constructor(ids: readonly string[] = []) {
    this.#ids = new Set(ids);
  }

  get all(): readonly string[] {
    return [...this.#ids];
  }

  get isEmpty(): boolean {
    return this.#ids.size === 0;
  }

  /** Adds the outcome that the batch of a command has stored, if any. */
  addFrom({ changes, meta }: AnyBatch): void {
    const record = storedRecordOf(meta);
    // An earlier erasure that has hashed the id has moved the outcome out of this batch.
    if (record !== undefined && isErasedId(record.id))
      this.#ids.add(idOf(COMMAND_IDS, { user: String(record.user.id), id: record.id }));
    for (const { table, after } of changes)
      if (after !== undefined && (table === OUTCOMES || table === COMMAND_IDS)) this.#ids.add(idOf(table, after));
  }

  /** Adds a result that copies an erased row, if its command has written that row, and no other of its table. */
  addIfCopy(batch: AnyBatch, patches: RowPatches): void {
    const { offset, changes } = batch;
    const outcome = changes.find(({ table, after }) => after && (table === OUTCOMES || table === COMMAND_IDS))?.after;
    if (outcome === undefined) return;
    const gone = changes.filter(({ table, key, after }) => patches.isGone(table, key, after ? offset : offset - 1));
    if (changes.some((change) => !gone.includes(change) && gone.some(({ table }) => table === change.table))) return;
    const written = new Set(textsIn(gone.map(({ before, after }) => [before, after])));
    if ([...textsIn(outcome['value'])].some((text) => written.has(text))) this.addFrom(batch);
  }

  has(table: string, row: Row): boolean {
    return !this.isEmpty && [row, { ...row, expires: undefined }].some((one) => this.#ids.has(idOf(table, one)));
  }
}

/** Identifies an outcome. Includes `expires`, because another command can reuse the `id` of an expired outcome. */
function idOf(table: string, { user, client, sequence, id, expires }: Row): string {
  return JSON.stringify([table, user, client, sequence, id, expires]);
}
