import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { TableHistory } from '../../../codecs/definitions/table-history.js';
import type { StoredRule } from '../../../commands/recorded-commands/stored-record.js';
import type { ErasureParts } from '../erasure-parts.js';
import { erasingPatches, replacementsFor } from './declared-fields.js';
import type { FieldValue, RowPatch } from './erasure-plan.js';
import type { RowPatches } from './row-patches.js';

/** Applies the personal-field rules in command records, which use the table and field names of their own release. */
export class RecordedRules {
  readonly #patches: RowPatches;
  readonly #tables: ErasureParts['engine']['tables'];
  readonly #histories = new Map<string, TableHistory | undefined>();

  constructor(patches: RowPatches, tables: ErasureParts['engine']['tables']) {
    this.#patches = patches;
    this.#tables = tables;
  }

  applies(rule: StoredRule, offset: number): boolean {
    return this.#patchesOf(rule, offset).length > 0;
  }

  /** True if the row of a rule is erased as a whole. */
  isGone(rule: StoredRule, offset: number): boolean {
    return this.#patchesOf(rule, offset).some(({ fields }) => fields === undefined);
  }

  replacements(rule: StoredRule, data: Row, offset: number): readonly FieldValue[] {
    return this.#patchesOf(rule, offset).flatMap((patch) => {
      const fields = new Map(rule.fields.map(([name, , value]) => [name, value]));
      const from = new Map(rule.fields.map(([name, source]) => [name, this.#erasedName(source, patch) ?? source]));
      return replacementsFor({ keyFields: rule.keyFields, fields, from }, patch, data);
    });
  }

  #patchesOf({ table, key }: StoredRule, offset: number): readonly RowPatch[] {
    return this.#patches.tables
      .filter((name) => name === table || this.#historyOf(name)?.formerNames.includes(table) === true)
      .flatMap((name) => erasingPatches(this.#patches, name, key, offset));
  }

  /** Finds the erased field that was once named `former`. If a migration step may have renamed it, any matches. */
  #erasedName(former: string, { table, fields = [] }: RowPatch): string | undefined {
    const { shape, isMigrated } = this.#tables.get(table)?.definition ?? {};
    const isLost = isMigrated === true && shape?.kind === 'record' && !shape.fields.some(({ name }) => name === former);
    return fields.find(([name]) => isLost || this.#historyOf(table)?.formerNamesOf([name]).includes(former))?.[0];
  }

  #historyOf(table: string): TableHistory | undefined {
    return this.#histories.getOrInsertComputed(table, () => this.#tables.get(table)?.definition.history?.());
  }
}
