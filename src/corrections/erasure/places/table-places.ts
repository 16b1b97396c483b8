import type { Row } from '../../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { getOwn } from '../../../codecs/values/plain-data.js';
import { withUnknownFields } from '../../../codecs/values/unknown-fields.js';
import type { AnyBatch } from '../../../log/batch.js';
import { referencedKey } from '../../../constraints/references/references.js';
import type { ErasureParts } from '../erasure-parts.js';
import type { StoredTable } from '../older-schemas/stored-names.js';
import { rowId, type RowPatch } from '../targets/erasure-plan.js';
import type { RowPatches } from '../targets/row-patches.js';
import { fixedTextsOf } from '../texts/fixed-texts.js';
import { OWN, type Link } from './links.js';
import type { PlaceEraser } from './place-eraser.js';
import { fieldsOf, IN_UNDEFINED } from './place-names.js';

/** Searches the fields of the program's tables, and finds the patches for those that `eraseIn` names. */
export class TablePlaces {
  readonly #parts: Pick<ErasureParts, 'settings' | 'engine'>;
  readonly #places: PlaceEraser;
  readonly #erased: RowPatches;
  /** The fields that `eraseIn` names, by table. */
  readonly named = new Map<string, readonly string[]>();
  /** By `rowId`. Each applies to all versions of its row in which the field has the same value. */
  readonly #patches = new Map<string, RowPatch[]>();

  constructor(parts: Pick<ErasureParts, 'settings' | 'engine'>, places: PlaceEraser, erased: RowPatches) {
    this.#parts = parts;
    this.#places = places;
    this.#erased = erased;
    for (const [table, { definition }] of parts.engine.tables) {
      const fields = fieldsOf(definition.shape).filter((field) => places.isNamed([table, field]));
      if (fields.length > 0) this.named.set(table, fields);
    }
  }

  get patches(): readonly RowPatch[] {
    return [...this.#patches.values()].flat();
  }

  collectBatch({ offset, changes }: AnyBatch): void {
    for (const { table, key, before, after } of changes) {
      if (before !== undefined) this.collectRow(table, key, before, offset - 1);
      if (after !== undefined) this.collectRow(table, key, after, offset);
    }
  }

  collectRow(table: string, key: unknown, row: Row, offset: number): void {
    const fields = this.named.get(table);
    if (fields === undefined || this.#erased.isGone(table, key, offset)) return;
    const link = this.#linkOf(table, key, row, offset);
    const { shape } = this.#parts.engine.tables.get(table)!.definition;
    for (const field of fields) {
      const value = getOwn(row, field);
      if (!this.#places.losesField([table, field], value, link, fixedTextsOf(shape))) continue;
      const replacement = this.#places.replacement([table, field], row, shape);
      const patch = { table, key, fields: [replacement], where: [[field, value] as const] };
      const known = this.#patches.getOrInsertComputed(rowId(table, key), () => []);
      if (!equalPlain(value, replacement[1]) && !known.some((one) => equalPlain(one, patch))) known.push(patch);
    }
  }

  /** Records the fields in which a row still has erased values. @param given the row before the erasure */
  search({ name, namesOf }: StoredTable, key: unknown, given: Row, left: Row, offset: number): void {
    const definition = this.#parts.engine.tables.get(name)?.definition;
    if (definition === undefined) return;
    const { shape, primaryKey } = definition;
    const fixed = fixedTextsOf(shape);
    const row = withUnknownFields(left);
    const { tellingKeyParts, links } = this.#places;
    if (tellingKeyParts.length > 0 && name === this.#erased.all[0]!.table && links.isKey(key))
      for (const field of primaryKey.filter((one) => tellingKeyParts.includes(row[one])))
        this.#places.found.add([name, field], { offset, row: rowId(name, key) }, 'keep');
    if (!this.#places.hasValue(row, OWN, fixed)) return;
    const link = this.#linkOf(name, key, given, offset);
    const site = { offset, row: rowId(name, key) };
    for (const [stored, value] of Object.entries(row)) {
      if (!this.#places.hasValue(value, link, fixed)) continue;
      const field = fieldsOf(shape).find((one) => namesOf(one).includes(stored));
      // A row that was stored without the field shows its default, and cannot hold a replacement.
      if (shape.kind === 'record' && shape.fields.some((one) => one.name === field && equalPlain(one.fallback, value)))
        continue;
      if (field !== undefined && !primaryKey.includes(field)) this.#places.report([name, field], link, site);
      else this.#places.found.add(field === undefined ? IN_UNDEFINED : [name, field], site, 'keep');
    }
  }

  /** A row is the person's if it is the erased row, or refers to one. */
  #linkOf(table: string, key: unknown, row: Row, offset: number): Link {
    const isErased = (name: string, id: unknown): boolean =>
      id !== undefined && this.#erased.at(name, id, offset).some(({ where }) => where === undefined);
    const references = this.#parts.settings.references.from(table);
    const { primaryKey } = this.#parts.engine.tables.get(table)!.definition;
    const own = references.filter((one) => isErased(one.target, referencedKey(one, row)));
    const all = isErased(table, key) ? [...own, { target: table, fields: primaryKey }] : own;
    const via = all.filter(({ target }) => target === this.#erased.all[0]!.table).map(({ fields }) => fields);
    if (all.length > 0) return { ...OWN, data: row, via };
    const link = this.#places.links.of(row);
    // Its references say whose the row is, so a match by chance suggests no other link.
    const isOthers = references.some(({ target }) => this.#erased.hasTable(target));
    return isOthers && link.seen?.isDoubtful === true ? { ...link, seen: undefined } : link;
  }
}
