import { MemoirError, platform } from '../../../core/facade.js';
import type { NodeInternals } from '../../../fsm/node/node-internals.js';
import { UNDO } from '../../protocol/undo.js';
import { ProblemError } from '../http/problems.js';
import type { AnyServeOptions } from '../options.js';
import type { ReadParts } from '../reads/read-parts.js';
import { CONFIRMING } from './built-in-commands.js';
import type { Executor, Job } from './executor.js';
import { unknownOutcome } from './machine-executor.js';
import { filterRefusal, otherReleaseFilters } from './result-filter.js';
import { undoRequestOf } from './undo-executor.js';
import { uniqueFieldNamer } from './unique-fields.js';

/** Runs each command on the leader of a cluster. */
export function nodeExecutor(
  node: NodeInternals,
  { onError, store, policy }: Pick<ReadParts, 'onError' | 'policy' | 'store'>,
  options: AnyServeOptions,
): Executor {
  const nameFields = uniqueFieldNamer(store, policy);
  const filters = otherReleaseFilters(policy, options);
  return {
    now: () => platform.clock(),
    sync: () => node.sync().catch(rethrowForClient),
    async execute(job) {
      const { offset, result, reason, hasOtherSchema } = await start(node, job).catch(rethrowForClient);
      if (reason !== undefined && (reason.isUnexpected === true || reason.code === 'CommandFailed')) {
        const message = `the command ${job.command.name} has failed: ${reason.message}`;
        onError(Object.assign(new Error(message), { code: reason.code }));
      }
      const { user } = job.call;
      const filter = hasOtherSchema === true || result.kind === 'repeated' ? filters?.(user, store) : undefined;
      const refusal = result.refusal && nameFields(filterRefusal(result.refusal, filter), reason?.violated, user);
      const value = filter === undefined ? result.value : filter(result.value);
      return { result: { ...result, value, refusal }, position: { lineage: store.lineage, offset } };
    },
  };
}

function start(node: NodeInternals, job: Job): ReturnType<NodeInternals['runCall']> {
  const { command, call, input, older } = job;
  if (command === CONFIRMING) return node.runBuiltIn(command.name, call, {});
  if (command.stack === undefined) return node.runCall(command.name, call, older ?? { input });
  const { stack, id } = undoRequestOf(job);
  return node.runBuiltIn(command.name, call, { undo: { name: UNDO, stack, id } });
}

/** Refusals during elections and deploys are routine, and do not go to `onError`. */
function rethrowForClient(error: unknown): never {
  const code = error instanceof MemoirError ? error.code : undefined;
  if (code !== 'LogRefused') throw code === 'OutcomeUnknown' ? unknownOutcome().causedBy(error) : error;
  const detail = 'the cluster takes no commands at the moment: send them again';
  throw new ProblemError(503, { code, detail, retryAfter: 1 }).causedBy(error);
}
