import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { schemaIncompatibilities } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { Releases } from '../../codecs/schema-history/releases.js';
import type { SchemaHistory } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { MemoirError } from '../../platform/errors.js';
import { releaseWarnings } from '../schema-changes/release-warnings.js';
import type { ListedRelease } from '../../codecs/schema-history/listed-release.js';

/** The state that a release would have found if it had opened the log. */
export interface Opening {
  /** The schema of the newest data; undefined for an empty log. */
  readonly data: StoreSchema | undefined;
  /** The schema of the preceding release. */
  readonly written: StoreSchema | undefined;
  /** The tables and fields that the release's upgrades read. */
  readonly upgraded: readonly string[];
  /** The releases that were the target of a rollback. */
  readonly rollbacks?: readonly StoreSchema[];
}

/** True if a log with this history would have refused the release's definitions as incompatible. */
export function isRefused(
  release: ListedRelease,
  stored: SchemaHistory,
  { data, written, upgraded, rollbacks = [] }: Opening,
): boolean {
  const releases = new Releases(release);
  releases.catchUpBy(() => ({ history: stored, rollbacks }));
  // The cast is safe, because comparing schemas calls none of the functions of a `CurrentSchema`.
  const current = { ...release, tableOrder: [], releases } as unknown as CurrentSchema;
  const isAccepted = unlessIncompatible(() => {
    const isKnown = releases.of().release < stored.releases.length;
    if (data === undefined) return true;
    if (schemaIncompatibilities(SchemaMapping.of(data, current)).length > 0) return false;
    const warnings = isKnown ? [] : releaseWarnings(SchemaMapping.of(written!, current), { stored, upgraded });
    return warnings.every(({ level }) => level !== 'refusal');
  });
  return isAccepted !== true;
}

export function unlessIncompatible<A>(attempt: () => A): A | undefined {
  try {
    return attempt();
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'SchemaIncompatible') return undefined;
    throw error;
  }
}
