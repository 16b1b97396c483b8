// Checks of a cluster's next release. A node runs those that read no rows when it starts. The leader runs all before it
// proposes the activation, and so does a plan.

import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { schemaIncompatibilities } from '../../codecs/evolution/incompatibilities.js';
import { refuseRenumberedSteps } from '../../codecs/evolution/renumbered-steps.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { schemaDigest } from '../../codecs/schema-history/digests.js';
import { Releases } from '../../codecs/schema-history/releases.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { Digests } from '../../log/system-catalog/active-release.js';
import { refuseRetiredFolds } from '../../projections/building/retired-events.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';
import { NameSearch } from '../schema-changes/name-search.js';
import { isDefined, refuseNames, unaccountedNames, type UnaccountedName } from '../schema-changes/stored-names.js';

type Settings = EncodingParts['settings'] & { readonly projections: readonly ProjectionDefinition[] };

/** Checks the conversion from a cluster's active release to the next one. */
export class ConversionChecks {
  /** The names in the next release's `drop`. `'all'` names nothing. */
  readonly named: readonly string[];
  readonly mapping: SchemaMapping;
  readonly #next: Settings;

  /**
   * @param written the schema of the active release, with as much of its history as is known
   * @throws `SchemaIncompatible` if the next release has renumbered a step
   */
  constructor(written: StoreSchema, next: Settings) {
    this.named = typeof next.drop === 'object' ? next.drop : [];
    const releases = new Releases({ ...next.releases!.own, drop: this.named });
    releases.start([written]);
    this.#next = { ...next, drop: this.named, releases };
    refuseRenumberedSteps(written, releases);
    this.mapping = SchemaMapping.of(written, currentSchema(this.#next));
  }

  /** True if the types allow the conversion. Rows can still prevent it. */
  get isReadable(): boolean {
    return schemaIncompatibilities(this.mapping).length === 0;
  }

  /** True if an earlier release had the same tables and event types. */
  get hasKnownSchema(): boolean {
    const digest = schemaDigest(this.mapping.current);
    return this.#next.releases!.found.history.releases.some(({ schema }) => schema === digest);
  }

  /**
   * Refuses a release that does not account for a name. Any name counts as stored, since commands run until the
   * activation. A rollback need account only for tables and their fields, which the activation would drop.
   *
   * @param digests of the active release, which tell the program's tables from those of projections
   * @param mayRollBack true if the history is not known well enough to rule out a rollback
   * @throws `SchemaIncompatible`
   */
  checkNames(digests: Digests, mayRollBack = false): void {
    const { mapping } = this;
    const { written } = mapping;
    const { projections, releases } = this.#next;
    const names = this.#unaccounted(digests).filter((one) => !needsRows(one));
    const isRollback = mayRollBack || this.hasKnownSchema;
    const dropped = names.filter(({ kind, problem }) => kind === 'tables' && problem === 'omitted');
    refuseNames(isRollback ? dropped : names, mapping);
    if (written.writer?.folds === undefined) return;
    for (const projection of projections) if (!projection.keepRows) refuseRetiredFolds(projection, releases!);
  }

  /**
   * Refuses a new step that does not convert a stored field, and a step or a branch that loses values of a defined one.
   *
   * @param run lets the search see all stored rows
   * @throws (rejects) `SchemaIncompatible`
   */
  async checkSteps(digests: Digests, run: (search: NameSearch) => Promise<void>): Promise<void> {
    const names = this.#unaccounted(digests).filter(needsRows);
    const search = new NameSearch(names, this.mapping.current);
    if (names.length > 0) await run(search);
    refuseNames(search.found, this.mapping);
  }

  #unaccounted(digests: Digests): readonly UnaccountedName[] {
    const { mapping } = this;
    const { written, current } = mapping;
    const derived = [
      ...written.tables.flatMap(({ name }) => (`table.${name}` in digests ? [] : mapping.storedId('tables', name))),
      ...current.tables.flatMap((one) => (one.isDerived === true ? mapping.asDefined(one).identity!.ids : [])),
    ];
    return unaccountedNames(mapping, { stored: this.#next.releases!.found.history, derived });
  }
}

function needsRows(name: UnaccountedName): boolean {
  return name.problem === 'unused' || isDefined(name);
}
