import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { Engine } from '../../engine/tables/engine.js';
import { keyId } from '../../corrections/erasure/targets/erasure-plan.js';
import type { AnyBatch } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';

interface UncorrectedRow {
  readonly table: string;
  readonly key: Key;
  /** The result of the edited steps. Undefined if they give the row another key, which no later write repairs. */
  readonly corrected: Row | undefined;
  /** The fields that were stored with other values, and that no write has set to the corrected value since. */
  readonly fields: readonly string[];
}

/** Finds the rows that were stored with another result than edited `migrate` steps give, and that still exist. */
export class UncorrectedRows {
  readonly #replayed: Engine;
  readonly #rows = new Map<string, UncorrectedRow>();

  /** @param replayed the state to which the caller applies the log with the edited steps */
  constructor(replayed: Engine) {
    this.#replayed = replayed;
  }

  /** Call it before the batch is applied. */
  compareBatch({ changes }: AnyBatch): void {
    for (const { table, before, after } of changes) {
      if (before === undefined) continue;
      const key = this.#replayed.tables.get(table)!.keyOf(before);
      const id = `${table} ${keyId(table, key)}`;
      const found = this.#rows.get(id) ?? compare(table, key, this.#replayed.currentRow(table, before), before);
      const { corrected } = found;
      const isWrong = (field: string) => after !== undefined && !equalPlain(after[field], corrected?.[field]);
      const fields = corrected === undefined ? found.fields : found.fields.filter(isWrong);
      if (fields.length > 0) this.#rows.set(id, { ...found, fields });
      else this.#rows.delete(id);
    }
  }

  /** Call it when the replay has reached the offset of a snapshot. Yields before each row. */
  *compareSnapshot(saved: Engine): Generator<undefined> {
    for (const [name, table] of saved.tables) {
      for (let slot = 0; slot < table.rows.length; slot++) {
        yield undefined;
        const row = table.rows.at(slot);
        const found = row && compare(name, table.keyOf(row), this.#replayed.currentRow(name, row), row);
        if (found !== undefined && found.fields.length > 0) this.#rows.set(`${name} ${keyId(name, found.key)}`, found);
      }
    }
  }

  /** @throws `SchemaIncompatible` if there is such a row */
  refuse(): void {
    const [first] = this.#rows.values();
    if (first === undefined) return;
    const { table, key, corrected, fields } = first;
    const what = corrected === undefined ? 'another key' : `another value of ${fields.join(', ')}`;
    const message =
      `an edited \`migrate\` step of ${table} cannot correct all rows: it gives the row ${key.map(show).join(', ')} ` +
      `${what}, but an update or a snapshot has already stored the result of the deployed step. Restore the deployed ` +
      'step, and correct the rows in a further step, which must leave the rows that were inserted since then alone. ' +
      'Or write the correct values with the deployed release, and then deploy the edit';
    throw new MemoirError('SchemaIncompatible', message, { reason: 'StepEdited', table, key });
  }
}

function compare(table: string, key: Key, corrected: Row | undefined, stored: Row): UncorrectedRow {
  const names = Object.keys({ ...corrected, ...stored });
  return { table, key, corrected, fields: names.filter((name) => !equalPlain(corrected?.[name], stored[name])) };
}
