import type { Row } from '../../../codecs/definitions/index-definition.js';
import { unknownValuesOf, withUnknownValues } from '../../../codecs/evolution/unknown-values.js';
import { withUnknownFields } from '../../../codecs/values/unknown-fields.js';
import { systemTableOfRow } from '../../../codecs/schema/table-roles.js';
import { nameOfId } from '../../../codecs/schema-history/schema-history.js';
import { projectionsIn } from '../../../log/system-catalog/projection-versions.js';
import { MemoirError } from '../../../platform/errors.js';
import type { ErasureParts } from '../erasure-parts.js';
import { isEventCopy } from './event-copies.js';
import { OWN } from '../places/links.js';
import type { PlaceEraser } from '../places/place-eraser.js';
import { IN_UNDEFINED } from '../places/place-names.js';
import type { StoredNames } from '../older-schemas/stored-names.js';

/** The part of `Redactor` that is needed here. */
interface RowRedactor {
  readonly places: PlaceEraser;
  copy(table: string, row: Row, names?: StoredNames, offset?: number): Row;
}

/**
 * Erases values from stored tables that this release does not define. It can change their history, but not their
 * current rows. If the release lacks a projection, any of these tables may belong to it: the log does not say which.
 */
export class UndefinedTables {
  /** A projection that the log has had, and that this release lacks. */
  readonly projection: string | undefined;
  readonly #metadata: ErasureParts['metadata'];
  readonly #redactor: RowRedactor;

  constructor({ metadata, projector }: ErasureParts, redactor: RowRedactor) {
    this.#metadata = metadata;
    this.#redactor = redactor;
    this.projection = projectionsIn(metadata.sequences).find((name) => projector?.has(name) !== true);
  }

  /**
   * Checks the current rows of undefined tables, which exist even without a durable log.
   *
   * @throws `SchemaIncompatible`
   */
  checkPresent(offset: number): void {
    const { unknown } = this.#metadata.capture();
    for (const table of unknown.names) {
      const rows = unknown.rowsOf(table)!;
      const [first] = rows;
      if (first === undefined) continue;
      if (rows.some((row) => isEventCopy(table, row) && this.#copy(table, row, undefined, offset) !== row))
        throw copyError(table, first);
      for (const row of rows) this.#search(table, row, offset);
      this.#keep(table, first, offset);
    }
  }

  /** As `Redactor.row`. @throws `SchemaIncompatible` */
  row(table: string, key: unknown, row: Row, offset: number, names: StoredNames): Row | undefined {
    const { places } = this.#redactor;
    const isCopy = isEventCopy(table, row);
    const copy = isCopy ? this.#copy(table, row, names, offset) : row;
    const whole = withUnknownFields(row);
    if (names.isDropped(table)) {
      if (copy !== row || this.projection !== undefined) return undefined;
      if (!isCopy && places.erases(IN_UNDEFINED, whole, places.links.of(whole), { offset })) return undefined;
    } else if (copy !== row) {
      if (this.#metadata.capture().unknown.has(table, key)) throw copyError(table, row);
      const { primaryKey } = systemTableOfRow(table, row)!;
      return primaryKey.every((field) => copy[field] === row[field]) ? copy : undefined;
    } else this.#search(table, row, offset);
    this.#keep(table, row, offset);
    return row;
  }

  /** Redacts an event copy. If several releases wrote its table, all non-key fields are stored as unknown values. */
  #copy(table: string, row: Row, names?: StoredNames, offset?: number): Row {
    if (!unknownValuesOf(row).some(({ path }) => path.length === 0))
      return this.#redactor.copy(table, row, names, offset);
    const whole = withUnknownFields(row);
    const copy = this.#redactor.copy(table, whole, names, offset);
    if (copy === whole) return row;
    const entries = Object.entries(copy);
    const values = entries.flatMap(([id, value]) => (Object.hasOwn(row, id) ? [] : [{ path: [], id, value }]));
    return withUnknownValues(Object.fromEntries(entries.filter(([id]) => Object.hasOwn(row, id))), values);
  }

  #search(table: string, row: Row, offset: number): void {
    const { places } = this.#redactor;
    const whole = withUnknownFields(row);
    if (!isEventCopy(table, row) && places.hasValue(whole, OWN) && places.hasValue(whole, places.links.of(whole)))
      places.found.add(IN_UNDEFINED, { offset }, 'keep');
  }

  #keep(table: string, row: Row, offset: number): void {
    if (systemTableOfRow(nameOfId(table), row) !== undefined) return;
    if (this.projection !== undefined) throw refusal(table, `may belong to the projection ${this.projection}`);
    this.#redactor.places.found.addDoubt(IN_UNDEFINED, { offset, row: table });
  }
}

function copyError(table: string, row: Row): MemoirError {
  if (systemTableOfRow(table, row)?.role.owner === 'timers')
    return refusal(table, 'has timers with erased values', 'defines their `events`');
  return refusal(table, 'has erased values for effects, streams as state or commands');
}

function refusal(table: string, why: string, remedy = 'has it, or drop the table with `drop`'): MemoirError {
  const reason = `${table}: is not defined here, and ${why}`;
  const message = `${reason}. Nothing was erased. Erase with a release that ${remedy}`;
  return new MemoirError('SchemaIncompatible', message, { table, reasons: [reason] });
}
