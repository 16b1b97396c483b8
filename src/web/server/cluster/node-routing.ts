// The routes of a node, whose machine is replaced from time to time.
//
// Invariants:
// - Each machine has routes of its own, with the options of its release. Logins, limits and open requests belong to the
//   handler, so they outlast a machine.
// - A request uses one machine. If that machine is retired, the request ends with 503, and the client retries.
// - The options of both releases are checked on empty machines at the start, so that no activation fails on them.

import { equalPlain, MemoirError, messageOf, onAbort } from '../../../core/facade.js';
import type { GivenRelease, NodeInternals, RunningMachine } from '../../../fsm/host/node-internals.js';
import { Policy } from '../access/policy.js';
import { Authenticator } from '../authenticator.js';
import { unknownOutcome } from '../commands/machine-executor.js';
import { resultFilters } from '../commands/result-filter.js';
import { closedError, ProblemError } from '../http/problems.js';
import { invalidOption } from '../limits.js';
import { copyOfUser } from '../login.js';
import type { AnyServeOptions, Propose } from '../options.js';
import type { ReadParts } from '../reads/read-parts.js';
import { servedDefinitions } from '../releases/served-definitions.js';
import { StateReader } from '../resources/state-reader.js';
import type { Routing } from '../responder.js';
import { createRoutes } from '../routes.js';
import { halted, machineRouting, type MachineRouting, type Outage } from './machine-routing.js';
import type { AnyNodeOptions } from './node-options.js';
import { previousOptions } from './previous-options.js';

/** @param parts the server parts for an empty machine of the newest release @throws `DefinitionInvalid` */
export function nodeRouting(node: NodeInternals, parts: ReadParts, options: AnyNodeOptions): Routing {
  const { newest, previous, machines } = node;
  const next = { policy: parts.policy, commands: options.commands };
  const check = (release: GivenRelease, given: AnyServeOptions): MachineRouting => {
    checkCommands(release, given);
    return routingOf(node, { fsm: release.encoder, release, retired: AbortSignal.abort() }, parts, given);
  };
  // This routing refuses all requests, and is used only until a running machine is found.
  let routing = check(newest, options);
  checkRecord(newest, options);
  let ofPrevious: AnyServeOptions | undefined;
  if (previous !== undefined) {
    ofPrevious = previousOptions(options, parts.policy, previous);
    try {
      check(previous, ofPrevious);
    } catch (error) {
      const problem = `must have the access, relations or commands that fit release ${previous.number}`;
      throw invalidOption('previous', `${problem}: ${messageOf(error)}`);
    }
  }
  const ofNewest = previous === undefined ? parts : withPreviousFilter(parts, previous, ofPrevious!);
  let served: RunningMachine | undefined;
  const current = (): MachineRouting => {
    const machine = machines.current;
    if (machine === served || machine.retired.aborted) return routing;
    const isNewest = machine.release.number === newest.number;
    routing = routingOf(node, machine, isNewest ? ofNewest : { ...parts, next }, isNewest ? options : ofPrevious!);
    served = machine;
    return routing;
  };
  // Ignore failures here: the routes answer 503 if the node has halted or closed, or does not start in time.
  const whenReady = (): Promise<void> => node.whenStarted().catch(() => undefined);
  return {
    authenticator: new Authenticator(options, parts),
    router: { match: (target) => current().router.match(target), notFound: () => current().router.notFound() },
    whenReady,
    async readAs(given, query, request) {
      const user = copyOfUser(given);
      await whenReady();
      return current().readAs(user, query, request);
    },
  };
}

/** Adds the previous release's result filter: an outcome stored unfiltered may have a hidden field's former name. */
function withPreviousFilter(
  parts: ReadParts,
  { encoder: { store } }: GivenRelease,
  options: AnyServeOptions,
): ReadParts {
  const filters = resultFilters(new Policy(store, options, parts.warn), options);
  return filters ? { ...parts, previousFilter: (user) => filters(user, store) } : parts;
}

/** Refuses an option `record` of `serve` that differs from the release's, which decides so that all nodes agree. */
function checkRecord({ number, options }: GivenRelease, { record = false }: AnyNodeOptions): void {
  const { record: ofRelease = false } = options;
  if (record === false || (record === true ? ofRelease !== false : equalPlain(record, ofRelease))) return;
  const effect = ofRelease === false ? 'records no commands' : 'records with other options';
  const advice = 'Move it from serve to openNode, in a new release';
  throw invalidOption('record', `of a node belongs to its release, and release ${number} ${effect}. ${advice}`);
}

function checkCommands(release: GivenRelease, { commands = {} }: AnyServeOptions): void {
  const unknown = Object.keys(commands).find((name) => !Object.hasOwn(release.commands, name));
  if (unknown !== undefined)
    throw invalidOption(`commands.${unknown}`, `is not a command of release ${release.number}`);
}

function routingOf(
  node: NodeInternals,
  machine: RunningMachine,
  shared: ReadParts,
  options: AnyServeOptions,
): MachineRouting {
  const { fsm, retired } = machine;
  const { store } = fsm;
  const closing = new AbortController();
  const policy = new Policy(store, options, shared.warn);
  const definitions = servedDefinitions(policy);
  const parts = { ...shared, store, policy, definitions, reader: new StateReader(store), closed: closing.signal };
  const routes = createRoutes(fsm, parts, { ...options, propose: proposer(node, machine) });
  const routing = machineRouting(fsm, routes, parts, options, () => outageOf(node, machine));
  if (retired.aborted) return routing;
  const stopListening = onAbort(shared.closed, () => closing.abort(closedError()));
  onAbort(retired, () => {
    stopListening();
    routing.checkOpenRequests();
    closing.abort(closedError());
  });
  return routing;
}

function outageOf(node: NodeInternals, { retired }: RunningMachine): Outage | undefined {
  const status = node.status();
  if (status.state === 'halted')
    return halted(new MemoirError('LogRefused', `the node has halted: ${status.halted}`, { reason: 'NodeHalted' }));
  if (status.state === 'closed') return { problem: closedError() };
  // An empty node has yet to learn the lineage of its cluster, and would tell clients that their positions are gone.
  const isEmpty = status.release === 0 && status.appliedIndex === 0;
  if (status.state === 'running' && !isEmpty && !retired.aborted) return undefined;
  const detail = 'this node is not ready: send the request again';
  return { problem: new ProblemError(503, { code: 'LogRefused', detail, retryAfter: 1 }) };
}

/** Proposes through a node. Refusals during elections and activations are routine, and do not go to `onError`. */
function proposer(node: NodeInternals, machine: RunningMachine): Propose {
  return async (data) => {
    const answer = await node.propose(machine, data).catch((error: unknown) => {
      const code = error instanceof MemoirError ? error.code : undefined;
      if (code !== 'LogRefused') throw code === 'OutcomeUnknown' ? unknownOutcome().causedBy(error) : error;
      const detail = 'the cluster takes no commands at the moment: send them again';
      throw new ProblemError(503, { code, detail, retryAfter: 1 }).causedBy(error);
    });
    // A retired machine's offset may be from another lineage. A retry gets the stored outcome from the next machine.
    if (machine.retired.aborted) throw unknownOutcome();
    return answer;
  };
}
