import { platform } from '../../platform/platform.js';
import type { Scheduler } from '../../platform/time-slices.js';
import type { EncodingParts } from '../encoding/encoding-feature.js';
import { Snapshot } from './snapshot.js';

/** Takes a snapshot of the head. It holds history until it is encoded or closed; `holders()` lists it by its label. */
export function takeSnapshot(parts: EncodingParts, label: string, scheduler: Scheduler = platform): Snapshot {
  const content = parts.metadata.capture();
  const layout = parts.snapshotLayout(content);
  const view = parts.views.open(label);
  return new Snapshot(layout, { view, at: parts.log.lastAt, ...content }, scheduler);
}
