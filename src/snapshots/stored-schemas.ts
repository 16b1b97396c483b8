import type { CurrentSchema } from '../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../codecs/evolution/schema-mapping.js';
import type { StoreSchema } from '../codecs/schema/store-schema.js';
import { systemTable } from '../codecs/schema/table-roles.js';
import { MemoirError } from '../platform/errors.js';

/** The schema of a snapshot that recovery has loaded, or of the batches that it has read from an offset on. */
export interface RecoveredSchema {
  readonly schema: StoreSchema;
  readonly offset: number;
  readonly isSnapshot: boolean;
}

/** The schemas that the data of a log were written with. */
export class StoredSchemas {
  readonly current: CurrentSchema;
  readonly #all: { readonly schema: StoreSchema; readonly from: number }[] = [];
  #ofSnapshot: StoreSchema | undefined;

  constructor(current: CurrentSchema) {
    this.current = current;
  }

  /** @param from the first batch with this schema; 0 for that of a snapshot */
  add(schema: StoreSchema, from: number): void {
    this.#all.push({ schema, from });
    if (from === 0) this.#ofSnapshot = schema;
  }

  list(snapshotHead: number): RecoveredSchema[] {
    return this.#all.map(({ schema, from }) => ({ schema, offset: from || snapshotHead, isSnapshot: from === 0 }));
  }

  /** The schema that the newest state was written with; undefined for an empty log. */
  newest(hasBatchesAfterSnapshot: boolean): StoreSchema | undefined {
    return hasBatchesAfterSnapshot ? this.#all.at(-1)?.schema : this.#ofSnapshot;
  }

  /**
   * @param upgrades may read tables that are no longer defined
   * @throws `SchemaIncompatible` if the log has tables, but neither a table nor an event type that is known here
   */
  checkOwner(upgrades: readonly { readonly from: ReadonlyMap<string, unknown> }[]): void {
    const { tables } = this.current;
    const mappings = this.#all.map(({ schema }) => SchemaMapping.of(schema, this.current));
    const names = new Set(
      mappings.flatMap((mapping) =>
        mapping.written.tables
          .filter((one) => systemTable(one) === undefined)
          .map(({ name }) => name)
          .filter((name) => !mapping.isDropped('tables', name)),
      ),
    );
    const isShared = mappings.some(
      (mapping) =>
        mapping.written.tables.some(
          ({ name }) => mapping.tableOf(name) !== undefined || upgrades.some(({ from }) => from.has(name)),
        ) || mapping.written.events?.some(({ name }) => mapping.eventOf(name) !== undefined),
    );
    if (isShared || names.size === 0) return;
    const stored = [...names].sort().join(', ');
    const defined = tables.map(({ name }) => name).join(', ');
    const reason = `has the tables ${stored}, and none of ${defined}`;
    throw new MemoirError(
      'SchemaIncompatible',
      `the log belongs to another program: it ${reason}. Open another one, or drop these tables with \`drop\``,
      { reasons: [reason] },
    );
  }
}
