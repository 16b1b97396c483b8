import type { LogPlan, MemoirError, ReleasePlan } from 'memoir';

import type { Program } from './definitions.js';

export interface PlanOptions {
  readonly checkProjections?: boolean;
}

/** Plans the release of a program on a log that the command line has opened, without the program's options for it. */
export function planProgram(program: Program, given: LogPlan, options: PlanOptions): Promise<ReleasePlan> {
  const { library, toPlan, builds, rebuildBytesMax } = program;
  const { checkProjections = false } = options;
  const log = rebuildBytesMax === undefined ? given : withRebuildLimit(given, rebuildBytesMax);
  const planWith = (codec: LogPlan['codec']): Promise<ReleasePlan> =>
    library.memoir.planRelease({ ...toPlan, ...builds, checkProjections, log: { ...log, codec } });
  if (!('join' in log)) return planWith(library.avro);
  // The size of a batch depends on the codec. A program that has written Avro to a shared log must still use it.
  return planWith(library.memoir.json).catch((error: unknown) => {
    if ((error as Partial<MemoirError>).code !== 'FormatUnknown') throw error;
    return planWith(library.avro);
  });
}

/** Sets `rebuildBytesMax`, but only on a log that has such a limit. */
function withRebuildLimit(log: LogPlan, rebuildBytesMax: number): LogPlan {
  const follow: LogPlan['follow'] = async (onError) => {
    const followed = await log.follow!(onError);
    const { caps } = followed;
    return caps?.rebuildBytesMax === undefined
      ? followed
      : Object.assign(followed, { caps: { ...caps, rebuildBytesMax } });
  };
  return { ...log, follow };
}
