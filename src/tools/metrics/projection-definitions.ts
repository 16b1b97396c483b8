import type { LabelLimit } from './label-limit.js';
import type { MeasuredStats } from './measured-stats.js';
import type { Sample } from './sample.js';

function byProjection(valueOf: (projection: MeasuredStats['subscribers'][number]) => number) {
  return ({ subscribers }: MeasuredStats, labels: LabelLimit): readonly Sample[] => {
    const projections = subscribers.filter(({ kind }) => kind === 'project');
    return labels.group(projections, valueOf, (a, b) => a + b);
  };
}

export const OF_PROJECTIONS = [
  {
    prometheus: 'memoir_projections_stopped',
    openTelemetry: 'memoir.projection.stopped',
    kind: 'sum',
    unit: '{projection}',
    help: 'Background projections that a failure has stopped.',
    read: byProjection(({ isStopped = false }) => Number(isStopped)),
  },
  {
    prometheus: 'memoir_projection_parked_batches',
    openTelemetry: 'memoir.projection.parked',
    kind: 'sum',
    unit: '{batch}',
    help: 'Batches that a background projection has skipped.',
    read: byProjection(({ parked = 0 }) => parked),
  },
] as const;
