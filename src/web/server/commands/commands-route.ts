import type { AnyCommand } from '../../../commands/command-types.js';
import { measure } from '../../../commands/measure.js';
import { refuseRecordedSecrets } from '../../../commands/recorded-secrets.js';
import { retentionOf } from '../../../commands/remembered-outcomes.js';
import { createRecorders } from '../../../store/facade.js';
import { detached, platform, SESSIONS } from '../../../core/facade.js';
import { NODE, type NodeInternals } from '../../../fsm/node/node-internals.js';
import { ENCODE_CALL, type ReplicatedFsm } from '../../../fsm/replicated-fsm.js';
import { tableOf, type Policy } from '../access/policy.js';
import type { Reply } from '../http/exchange.js';
import { invalidOption } from '../limits.js';
import type { AnyServeOptions } from '../options.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { RequestContext } from '../request-context.js';
import type { Route, ServerParts } from '../route.js';
import { CONFIRMING, undoCommands } from './built-in-commands.js';
import { CommandAnswer } from './command-answer.js';
import { CommandRequest } from './command-request.js';
import { CommandTurns } from './command-turns.js';
import { createJobs, type JobSettings } from './create-jobs.js';
import { describeCommands } from './describe-commands.js';
import type { Executor } from './executor.js';
import { rowWithholder } from './forbidden-rows.js';
import { machineExecutor } from './machine-executor.js';
import { nodeExecutor } from './node-executor.js';
import { askWriter } from './other-writer.js';
import { OutcomeBound } from './outcome-bound.js';
import { readRequest } from './read-request.js';
import { resultFilters } from './result-filter.js';
import { runJobs } from './run-jobs.js';
import { ServedCommand } from './served-command.js';
import { StoreExecutor, type WritableStore } from './store-executor.js';
import { UndoExecutor } from './undo-executor.js';
import { uniqueFieldNamer } from './unique-fields.js';

/** Inputs up to this size are not charged to the user's memory: the accounting would cost more than a small command. */
const UNCHARGED_BYTES = 2 ** 16;

export interface CommandsRoute extends Route {
  /** Handles the same commands for another store with the same definitions. */
  handlerFor(parts: ServerParts): Route['handle'];
}

/** What does not depend on the store. */
interface SharedParts {
  readonly settings: JobSettings;
  readonly turns: CommandTurns;
  /** Undefined if results are sent with all their rows. */
  readonly resultPolicy: Policy | undefined;
  readonly forward: AnyServeOptions['forward'];
}

/** `POST commands`. @throws `DefinitionInvalid` */
export function commandsRoute(served: object, parts: ReadParts, options: AnyServeOptions): CommandsRoute {
  const { store, limits, policy, onError } = parts;
  const own = servedCommands(options.commands);
  const executor = executorOf(served, own, options, parts);
  if (executor !== undefined && !detached(() => store.read((view) => SESSIONS in view)))
    throw invalidOption(
      'commands',
      'need tables for their outcomes: add ...sessionTables() to the tables of the store',
    );
  const all = [...undoCommands(), ...own];
  const settings: JobSettings = {
    commands: byName([CONFIRMING, ...all]),
    retention: retentionOf(options.retention, parts.reader.outcomes.retention),
    // In a cluster, the leader records a command.
    recorders: ENCODE_CALL in served || NODE in served ? undefined : recordersOf(all, options, parts),
    policy,
    filters: resultFilters(policy, options),
    trace: options.trace,
    onError,
  };
  const resultPolicy = options.hideInResults === false ? undefined : policy;
  const shared = { settings, resultPolicy, turns: new CommandTurns(), forward: options.forward };
  const hasUndo = !(ENCODE_CALL in served) && own.some(({ undo }) => undo !== undefined);
  const describe: Route['describe'] = (schemas) =>
    describeCommands(hasUndo ? byName(all).values() : own, limits, schemas);
  return {
    method: 'POST',
    path: 'commands',
    handle: handlerOf(served, parts, executor, shared),
    describe,
    handlerFor: (other) =>
      handlerOf(other.store, other, executorOf(other.store, own, options, { ...other, policy }), shared),
  };
}

function servedCommands(commands: AnyServeOptions['commands'] = {}): readonly ServedCommand[] {
  return Object.entries(commands).map(([name, definition]) => new ServedCommand(name, definition as AnyCommand));
}

function byName(commands: readonly ServedCommand[]): ReadonlyMap<string, ServedCommand> {
  return new Map(commands.map((command) => [command.name, command]));
}

function handlerOf(
  served: object,
  parts: ServerParts,
  executor: Executor | undefined,
  { settings, resultPolicy, turns, forward }: SharedParts,
): Route['handle'] {
  const { limits, users, reader } = parts;
  const runner = executor && {
    executor,
    bound: new OutcomeBound(parts, settings.retention.idMs, executor.now),
    reader,
    withholdRows: resultPolicy && rowWithholder(parts, resultPolicy),
  };
  return async (context: RequestContext): Promise<Reply> => {
    const json = await context.json();
    const body = readRequest(json, limits);
    context.checkCaller(body.user, body.isFromClient === true);
    if (context.incoming.direct === undefined) users.charge(context.userId, 'commandsPerSecond', body.commands.length);
    if (runner === undefined || ('role' in served && served.role === 'reader'))
      return askWriter(served, forward, parts, context, json);
    const sizes = body.commands.map(({ input }) => measure(input));
    // Each input is held twice: as it was sent, and as its schema has returned it.
    const bytes = 2 * sizes.reduce((sum, size) => sum + size.bytes, 0);
    using charge = bytes > UNCHARGED_BYTES ? context.charge() : undefined;
    charge?.add(bytes);
    const request = new CommandRequest(context, turns, parts.closed);
    const answer = new CommandAnswer(context, body);
    await request.run(runJobs(createJobs(body, sizes, request, settings, parts.store), runner, answer));
    return answer.toReply();
  };
}

function recordersOf(
  commands: readonly ServedCommand[],
  { record = false, commands: given = {} }: AnyServeOptions,
  { store, onError }: ServerParts,
): JobSettings['recorders'] {
  if (record === false) return undefined;
  const described = commands.map(({ name, version, definition: { codec, schema, options }, stack }) => {
    return { ...options, name, version, codec, schema, isBuiltIn: stack !== undefined };
  });
  const definitionOf = (table: string) => detached(() => store.read((view) => tableOf(view, table)));
  const recorders = createRecorders(described, record, { definitionOf, onError });
  refuseRecordedSecrets(given);
  return recorders;
}

/** The executor for a store, a node or a state machine. Undefined if that is read-only. */
function executorOf(
  served: object,
  commands: readonly ServedCommand[],
  options: AnyServeOptions,
  parts: Pick<ReadParts, 'store' | 'policy' | 'onError'>,
): Executor | undefined {
  if (NODE in served) return nodeExecutor(served[NODE] as NodeInternals, parts, options);
  const { propose } = options;
  const { onError } = parts;
  const nameFields = uniqueFieldNamer(parts.store, parts.policy);
  if (ENCODE_CALL in served)
    return (
      propose && {
        execute: machineExecutor(served as ReplicatedFsm, propose, onError, nameFields),
        now: () => platform.clock(),
      }
    );
  if (propose !== undefined) throw invalidOption('propose', 'needs a state machine: pass the result of createFsm');
  if (!('transact' in served)) return undefined;
  const store = served as WritableStore;
  const executor = new StoreExecutor(store, onError, nameFields);
  const undoExecutor = UndoExecutor.of(served, commands, executor);
  return {
    execute: (job) => (undoExecutor && job.command.stack ? undoExecutor.execute(job) : executor.execute(job)),
    now: () => executor.now(),
    sync: store.sync?.bind(store),
  };
}
