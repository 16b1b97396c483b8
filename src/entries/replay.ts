export { replay } from '../tools/replay/replay.js';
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
  ReplayOverwrite,
  ReplayProgress,
  ReplayReport,
} from '../tools/replay/replay-types.js';
