export { replay } from '../replay/replay.js';
export type {
  ChangeDifference,
  CommandCounts,
  MergedCommand,
  MergedReason,
  OriginalAndReplayed,
  ReplayCounts,
  ReplayDifference,
  ReplayedCommand,
  ReplayOptions,
  ReplayProgress,
  ReplayReport,
} from '../replay/replay-types.js';
