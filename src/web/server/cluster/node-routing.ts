import { equalPlain } from '../../../core/facade.js';
import { NODE, type NodeInternals } from '../../../fsm/node/node-internals.js';
import { Authenticator } from '../authenticator.js';
import { closedError, ProblemError } from '../http/problems.js';
import { invalidOption } from '../limits.js';
import { copyOfUser } from '../login.js';
import type { AnyServeOptions } from '../options.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { Routing } from '../responder.js';
import { createRoutes } from '../routes.js';
import { halted, machineRouting, type Outage } from './machine-routing.js';

/** @throws `DefinitionInvalid` */
export function nodeRouting(node: NodeInternals, parts: ReadParts, options: AnyServeOptions): Routing {
  const unknown = Object.keys(options.commands ?? {}).find((name) => !node.hasCommand(name));
  if (unknown !== undefined) throw invalidOption(`commands.${unknown}`, 'is not among the commands of the node');
  checkRecord(node, options);
  const routes = createRoutes({ [NODE]: node }, parts, options);
  const { router, readAs } = machineRouting(() => outageOf(node), routes, parts, options);
  return {
    authenticator: new Authenticator(options, parts),
    router,
    whenReady: node.whenStarted,
    async readAs(given, query, request) {
      const user = copyOfUser(given);
      await node.whenStarted();
      return readAs(user, query, request);
    },
  };
}

/** The leader records the commands of all servers, so the option of the node decides. */
function checkRecord({ record: ofNode = false }: NodeInternals, { record = false }: AnyServeOptions): void {
  if (record === false || (record === true ? ofNode !== false : equalPlain(record, ofNode))) return;
  const effect = ofNode === false ? 'records no commands' : 'records with other options';
  throw invalidOption('record', `belongs to the node, which ${effect}. Move it from serve to openNode`);
}

function outageOf(node: NodeInternals): Outage | undefined {
  const { state, halt, isReadable } = node.condition();
  if (state === 'running' && isReadable) return undefined;
  if (state === 'closed') return { problem: closedError() };
  if (halt !== undefined) return halted(halt);
  const detail = 'this node is not ready: send the request again';
  return { problem: new ProblemError(503, { code: 'LogRefused', detail, retryAfter: 1 }) };
}
