// Checks of a cluster's next release that read no rows. A node runs them when it starts, the leader before it proposes
// the activation, and so does a plan.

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
import { refuseNames, unaccountedNames } from '../schema-changes/stored-names.js';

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
    const { written, current } = mapping;
    const { projections, releases } = this.#next;
    const stored = releases!.found.history;
    const derived = [
      ...written.tables.flatMap(({ name }) => (`table.${name}` in digests ? [] : mapping.storedId('tables', name))),
      ...current.tables.flatMap((one) => (one.isDerived === true ? mapping.asDefined(one).identity!.ids : [])),
    ];
    const names = unaccountedNames(mapping, { stored, derived });
    const isRollback = mayRollBack || this.hasKnownSchema;
    const dropped = names.filter(({ kind, problem }) => kind === 'tables' && problem === 'omitted');
    refuseNames(isRollback ? dropped : names, mapping);
    if (written.writer?.folds === undefined) return;
    for (const projection of projections) if (!projection.keepRows) refuseRetiredFolds(projection, releases!);
  }
}
