// Checks of a cluster's next release that read no rows. A node runs them when it starts, and so does a plan.

import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { schemaIncompatibilities } from '../../codecs/evolution/incompatibilities.js';
import { refuseRenumberedSteps } from '../../codecs/evolution/renumbered-steps.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { Drop } from '../../codecs/schema-history/drop-names.js';
import { Releases } from '../../codecs/schema-history/releases.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { Digests } from '../../log/system-catalog/active-release.js';
import { MemoirError } from '../../platform/errors.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';
import { releaseWarnings } from '../schema-changes/release-warnings.js';
import { newlyDroppedParts } from './dropped-data.js';

type Settings = EncodingParts['settings'];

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
    this.#next = following(written, next, this.named);
    refuseRenumberedSteps(written, this.#next.releases!);
    this.mapping = SchemaMapping.of(written, currentSchema(this.#next));
  }

  /** True if the types allow the conversion. Rows can still prevent it. */
  get isReadable(): boolean {
    return schemaIncompatibilities(this.mapping).length === 0;
  }

  /**
   * The refusal of a release that would lose a table or a field which its `drop` does not name.
   *
   * @param digests of the active release, which tell the program's tables from those of projections
   */
  lossError(digests: Digests): MemoirError | undefined {
    const { written } = this.mapping;
    const droppedBy = (settings: Settings): readonly string[] =>
      newlyDroppedParts(settings, written)
        .filter(({ table }) => `table.${table}` in digests)
        .map(({ table, path }) => (path === undefined ? table : `${table}.${path}`));
    const intended = droppedBy(this.#next);
    const unintended = droppedBy(following(written, this.#next, 'all')).filter((name) => !intended.includes(name));
    const lost = [...unintended, ...this.#likelyRenamesInEvents()];
    if (lost.length === 0) return undefined;
    const message =
      `release ${this.#next.releases!.own.nodeRelease} would lose the data of ${lost.join(', ')} on all nodes. If ` +
      'that is a rename, give the former name in `aliases`. In a rollback, keep the newer tables, and keep the newer ' +
      'fields as optional: a drop also removes their past values, and no later release brings them back. To remove ' +
      `them permanently, pass drop: ${JSON.stringify([...this.named, ...lost])}`;
    return new MemoirError('SchemaIncompatible', message, { reasons: lost.map((name) => `drops ${name}`) });
  }

  #likelyRenamesInEvents(): readonly string[] {
    return releaseWarnings(this.mapping, { stored: this.#next.releases!.found.history, upgraded: [] })
      .filter(({ reason, level }) => reason === 'LikelyRename' && level !== 'hint')
      .flatMap(({ fields, path }) => (fields.event === undefined ? [] : path));
  }
}

/** Returns `settings` with another `drop`, as a release that succeeds the one which wrote `written`. */
function following(written: StoreSchema, settings: Settings, drop: Drop): Settings {
  const releases = new Releases({ ...settings.releases!.own, drop });
  releases.start([written]);
  return { ...settings, drop, releases };
}
