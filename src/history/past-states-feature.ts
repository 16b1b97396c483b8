import { currentSchema } from '../codecs/evolution/current-schema.js';
import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../platform/errors.js';
import type { Erasures } from '../log/erasure/erasures.js';
import { platform } from '../platform/platform.js';
import type { HistorySettings } from '../engine/history/retention.js';
import { limitOrDefault } from '../core/store-settings.js';
import type { EncodingParts } from '../snapshots/encoding/encoding-feature.js';
import { StateReconstruction } from './state-reconstruction.js';
import type { ProjectionPast } from '../projections/past/projection-past.js';
import type { ProjectionParts } from '../projections/projections-feature.js';

interface PastStates {
  readonly reconstruction: StateReconstruction;
}

type Needed = EncodingParts & { readonly projectionPast: ProjectionPast };

export type PastStateParts = Needed &
  PastStates &
  ProjectionParts & { readonly erasures: Pick<Erasures, 'isRunning' | 'whenIdle'> };

/** Lets a store rebuild states whose row versions have left memory. */
export function addPastStates(parts: Needed): PastStates {
  const { settings } = parts;
  const { history, codec, onError } = settings;
  const reconstruction = new StateReconstruction({
    ...parts,
    layout: parts.snapshotLayout,
    history,
    codec,
    guards: settings.rules,
    onError,
    scheduler: platform,
    // Fields that only old checkpoints have must not become part of what the store writes.
    schema: (definitions) => ({ ...currentSchema({ ...settings, definitions }), unknownFields: undefined }),
  });
  return { reconstruction };
}

/** Checks the option `history`. @throws `DefinitionInvalid` */
export function historySettings(history: unknown = {}): HistorySettings {
  if (typeof history !== 'object' || history === null)
    throw invalid('history', `must be { batches, checkpointEvery }, got ${show(history)}`);
  refuseUnknownOptions('history.', history, ['batches', 'checkpointEvery']);
  const given = history as { readonly batches?: unknown; readonly checkpointEvery?: unknown };
  const batches = limitOrDefault('history.batches', given.batches, Infinity);
  if (given.checkpointEvery === undefined) return { batches };
  const checkpointEvery = limitOrDefault('history.checkpointEvery', given.checkpointEvery, 0);
  if (checkpointEvery === 0) throw invalid('history.checkpointEvery', 'must be a whole number from 1, got 0');
  return { batches, checkpointEvery };
}
