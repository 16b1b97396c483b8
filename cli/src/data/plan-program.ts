import type { LogPlan, MemoirError, ReleasePlan } from 'memoir';

import type { Program } from './definitions.js';

/** Plans the release of a program on a log that the command line has opened, without the program's options for it. */
export async function planProgram({ library, toPlan, rebuildBytesMax }: Program, given: LogPlan): Promise<ReleasePlan> {
  const log = rebuildBytesMax === undefined ? given : withRebuildLimit(given, rebuildBytesMax);
  const planWith = (codec: LogPlan['codec']): Promise<ReleasePlan> =>
    library.memoir.planRelease({ ...toPlan, log: { ...log, codec }, mode: 'production' });
  if (!('join' in log)) return planWith(library.avro);
  // The size of a batch depends on the codec. A program that has written Avro to a shared log must still use it.
  return planWith(library.memoir.json).catch((error: unknown) => {
    if ((error as Partial<MemoirError>).code !== 'FormatUnknown') throw error;
    return planWith(library.avro);
  });
}

/** Changes the limit only of a log that has one for rebuilds. */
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
