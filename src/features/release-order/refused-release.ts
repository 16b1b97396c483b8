import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { schemaIncompatibilities } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { Releases } from '../../codecs/schema-history/releases.js';
import type { SchemaHistory } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { MemoirError } from '../../platform/errors.js';
import { releaseWarnings } from '../schema-changes/release-warnings.js';
import type { ListedRelease } from './listed-release.js';

/** What a release would have found in a log. */
export interface Opening {
  /** The schema of the newest data; undefined for an empty log. */
  readonly data: StoreSchema | undefined;
  /** That of the release before it. */
  readonly written: StoreSchema | undefined;
  /** The tables and fields that its upgrades read. */
  readonly upgraded: readonly string[];
  /** The releases that the team has gone back to. */
  readonly rollbacks?: readonly StoreSchema[];
}

/** True if a log with this history would have refused a release for its definitions, and so stayed as it was. */
export function isRefused(
  release: ListedRelease,
  stored: SchemaHistory,
  { data, written, upgraded, rollbacks = [] }: Opening,
): boolean {
  const releases = new Releases(release);
  releases.catchUpBy(() => ({ history: stored, rollbacks }));
  // Comparing schemas calls none of the functions that a current schema has.
  const today = { ...release, tableOrder: [], releases } as unknown as CurrentSchema;
  const isAccepted = unlessIncompatible(() => {
    const isKnown = releases.of().release < stored.releases.length;
    if (data === undefined) return true;
    if (schemaIncompatibilities(SchemaMapping.of(data, today)).length > 0) return false;
    const warnings = isKnown ? [] : releaseWarnings(SchemaMapping.of(written!, today), { stored, upgraded });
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
