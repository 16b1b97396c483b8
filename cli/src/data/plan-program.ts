import type { LogPlan, MemoirError, ReleasePlan } from 'memoir';

import { isBefore010, type Program } from './definitions.js';

export interface PlanOptions {
  readonly checkProjections?: boolean;
}

/** Plans the release of a program on a log that the command line has opened, without the program's options for it. */
export async function planProgram(
  program: Program,
  log: LogPlan,
  { checkProjections = false }: PlanOptions,
): Promise<ReleasePlan> {
  if (!checkProjections) return planWithCodec(program, log, {});
  if (!isBefore010(program.library)) return planWithCodec(program, log, { checkProjections });
  const projections = (program.toPlan.projections ?? []).map(({ name }) => {
    const details = [`the projection ${name}, since the program's memoir is older than 0.10`];
    return { name, result: 'skipped', details } as const;
  });
  return { ...(await planWithCodec(program, log, {})), projections };
}

async function planWithCodec(program: Program, given: LogPlan, checks: PlanOptions): Promise<ReleasePlan> {
  const { library, toPlan, builds, rebuildBytesMax } = program;
  const log = rebuildBytesMax === undefined ? given : withRebuildLimit(given, rebuildBytesMax);
  const planWith = (codec: LogPlan['codec']): Promise<ReleasePlan> => {
    const options = { ...toPlan, ...checks, log: { ...log, codec }, mode: 'production' } as const;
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
