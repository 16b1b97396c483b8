import { Consumers } from '../features/consumers/consumers.js';
import { addEffects, type EffectParts } from '../features/effects/effects-feature.js';
import type { EncodedLog } from '../features/encoding/encoded-log.js';
import { addEncoding, createEncodings, type Encodings } from '../features/encoding/encoding-feature.js';
import type { StoredMetadata } from '../features/encoding/stored-metadata.js';
import type { ErasureParts } from '../features/erasure/erasure-parts.js';
import type { StoreErasure } from '../features/erasure/erasure-plan.js';
import { streamOpener } from '../features/events/emitted-events.js';
import { StreamState } from '../features/events/stream-state/stream-state.js';
import { Expirer } from '../features/expiry/expirer.js';
import { addPastStates } from '../features/past-states/past-states-feature.js';
import type { ProjectionGaps } from '../features/projections/build/projection-gaps.js';
import { addProjections } from '../features/projections/projections-feature.js';
import { WriteMetrics } from '../features/statistics/write-metrics.js';
import { Erasures } from '../log/erasures.js';
import type { Feed } from '../log/memory/feed.js';
import { platform } from '../platform/platform.js';
import type { Retention } from '../projections/history/retention.js';
import { createStoreParts, type StorePartsInit } from '../store/store-parts.js';
import type { Committer } from '../txn/commit/committer.js';
import type { FullSettings } from './full-settings.js';

export interface FullPartsInit extends Pick<StorePartsInit, 'engine' | 'retained'> {
  readonly log: EncodedLog;
  readonly settings: FullSettings;
  readonly metadata: StoredMetadata;
  readonly pending?: StoredMetadata;
  readonly gaps?: ProjectionGaps;
  readonly createCommitter: (feed: Feed, retention: Retention, written: Encodings['written']) => Committer;
}

/** The parts of a store with all features. */
export type FullParts = {
  readonly settings: FullSettings;
  readonly consumers: Consumers;
  readonly writes: WriteMetrics;
} & ErasureParts &
  EffectParts;

/** Creates the core of a store, and adds the features. Their order is that of their changes in a batch. */
export function createFullParts(init: FullPartsInit): FullParts {
  const { settings, engine, log, metadata, pending = metadata } = init;
  if (metadata.hash !== undefined) metadata.hash.log = log;
  const encodings = createEncodings(settings, engine);
  const erasures = new Erasures<StoreErasure>(log);
  const coreInit: StorePartsInit = {
    ...init,
    eventTypes: settings.events.keys(),
    createCommitter: (feed, retention) => init.createCommitter(feed, retention, encodings.written),
    runnerParts: ({ retained, committer }) => ({
      events: settings.events,
      projector: undefined,
      outbox: settings.outbox,
      upgrades: settings.upgrades,
      erasures,
      openStream: streamOpener(retained, committer, erasures),
      streamState: new StreamState(settings, pending),
      lineage: settings.machine?.lineage,
      expirer: new Expirer({ ...settings, engine, steadyClock: platform.steadyClock }),
    }),
  };
  return createStoreParts(coreInit, (core) => {
    const allMetadata = core.allMetadata as readonly StoredMetadata[];
    const parts = { ...core, ...encodings, settings, log, metadata, allMetadata, erasures };
    addEncoding(parts);
    return {
      ...parts,
      ...addPastStates(parts),
      ...addProjections(parts, init.gaps),
      ...addEffects(parts),
      consumers: new Consumers({ ...parts, onError: settings.onError }),
      writes: new WriteMetrics(),
    };
  });
}
