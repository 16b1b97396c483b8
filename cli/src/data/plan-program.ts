import type { LogPlan, MemoirError, ReleasePlan } from 'memoir';

import type { Program } from './definitions.js';

/** Plans the release of a program on a log that the command line has opened, without the program's options for it. */
export async function planProgram(program: Program, given: LogPlan): Promise<ReleasePlan> {
  const { library, toPlan, builds, rebuildBytesMax } = program;
  const log = rebuildBytesMax === undefined ? given : withRebuildLimit(given, rebuildBytesMax);
  const planWith = (codec: LogPlan['codec']): Promise<ReleasePlan> => {
    const options = { ...toPlan, log: { ...log, codec }, mode: 'production' } as const;
    return library.memoir.planRelease({ ...options, ...builds }).catch((error: unknown) => {
      // The program's memoir may be too old for these options.
      const { code, path = '' } = error as Partial<MemoirError>;
      if (code !== 'DefinitionInvalid' || !Object.hasOwn(builds, path)) throw error;
      return library.memoir.planRelease(options);
    });
  };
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
