import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { schemaIncompatibilities } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { Releases } from '../../codecs/schema-history/releases.js';
import type { SchemaHistory } from '../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { MemoirError } from '../../platform/errors.js';
import type { ListedRelease } from '../../codecs/schema-history/listed-release.js';

/** The state that a release would have found if it had opened the log. */
export interface Opening {
  /** The schema of the newest data; undefined for an empty log. */
  readonly data: StoreSchema | undefined;
  /** The releases that were the target of a rollback. */
  readonly rollbacks?: readonly StoreSchema[];
}

/** True if a log with this history would have refused the release's definitions as incompatible. */
export function isRefused(release: ListedRelease, stored: SchemaHistory, { data, rollbacks = [] }: Opening): boolean {
  const releases = new Releases(release);
  releases.catchUpBy(() => ({ history: stored, rollbacks }));
  // The cast is safe, because comparing schemas calls none of the functions of a `CurrentSchema`.
  const current = { ...release, tableOrder: [], releases } as unknown as CurrentSchema;
  const isAccepted = unlessIncompatible(() => {
    // This throws if the history has merged two of the release's names.
    releases.of();
    return data === undefined || schemaIncompatibilities(SchemaMapping.of(data, current)).length === 0;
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
