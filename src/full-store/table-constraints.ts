import { definitionOf, type TableDefinition } from '../codecs/definitions/table.js';
import type { Quota, Table, Tables } from '../codecs/definitions/table-types.js';
import type { ProjectionDefinition } from '../features/projections/definition/projection.js';
import { expiryIndexName } from '../features/expiry/expiry-definition.js';
import { compareStrings } from '../codecs/keys/key.js';
import type { Engine } from '../projections/tables/engine.js';
import { ExpiringTable } from '../features/expiry/expiring-table.js';
import { Quotas } from '../features/quotas/quotas.js';
import { References } from '../features/references/references.js';
import { checkExpiringTables } from '../features/expiry/check-expiring-tables.js';
import { linkTable, type LinkedTable } from '../features/references/link-table.js';

/** What the tables of a store demand of transactions, besides unique indexes: references, limits and expiry. */
export class TableConstraints {
  readonly references = new References();
  readonly #quotas = new Quotas();
  /** In an order that does not depend on that of the definitions: it determines the order of changes in batches. */
  #expiring: readonly ExpiringTable[] = [];
  readonly #tables: Map<string, Table>;
  readonly #projections: readonly ProjectionDefinition[];
  readonly #limits: Quota | undefined;

  /** @param limits those of the whole store */
  constructor(tables: Tables, projections: readonly ProjectionDefinition[], limits: Quota | undefined) {
    this.#tables = new Map(Object.entries(tables));
    this.#projections = projections;
    this.#limits = limits;
    this.#quotas.add(undefined, limits);
  }

  /** Adds the given tables; returns their definitions with what the constraints need. @throws `DefinitionInvalid` */
  define(definitions: ReadonlyMap<string, TableDefinition>): ReadonlyMap<string, TableDefinition> {
    const store = { tables: this.#tables, projections: this.#projections };
    const linked = new Map(
      [...definitions].map(([name, definition]) => [name, this.#add(name, linkTable(name, definition, store))]),
    );
    checkExpiringTables(this.#expiring, this.references.all);
    return linked;
  }

  /** Links a table that is to be added to a running store with `addTable`. @throws `DefinitionInvalid` */
  link(name: string, table: Table): LinkedTable {
    const tables = new Map([...this.#tables, [name, table] as const]);
    const linked = linkTable(name, definitionOf(name, table), { tables, projections: this.#projections });
    const expiring = linked.definition.expires === undefined ? this.#expiring : [...this.#expiring, { name }];
    checkExpiringTables(expiring, [...this.references.all, ...linked.references]);
    return linked;
  }

  /** Adds a linked table; returns its definition with what the constraints need. */
  addTable(name: string, table: Table, linked: LinkedTable): TableDefinition {
    this.#tables.set(name, table);
    return this.#add(name, linked);
  }

  #add(name: string, { definition, references }: LinkedTable): TableDefinition {
    for (const reference of references) this.references.add(reference);
    this.#quotas.add(name, definition.limits);
    const { expires } = definition;
    if (expires !== undefined) {
      const added = new ExpiringTable(name, expiryIndexName(expires));
      this.#expiring = [...this.#expiring, added].sort((a, b) => compareStrings(a.name, b.name));
    }
    const isMeasured = (this.#limits?.bytes ?? definition.limits?.bytes) !== undefined;
    return isMeasured ? { ...definition, isMeasured } : definition;
  }

  /** Makes the transactions of an engine adhere to them. */
  enforceIn(engine: Engine): void {
    engine.references = this.references.isEmpty ? undefined : this.references;
    engine.quotas = this.#quotas.isEmpty ? undefined : this.#quotas;
    engine.expiring = this.#expiring.length === 0 ? undefined : this.#expiring;
  }
}
