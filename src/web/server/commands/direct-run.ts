// Runs a command for the program itself. The call becomes a request to the route of commands, so it has the checks,
// outcomes and records of any other. Only what guards the server from the network is left out: the check of origins,
// `authenticate`, `disconnect`, and the limits on rates and connections.

import { rejectionOfRefusal } from '../../../commands/rejection.js';
import { checkOptions, MemoirError, onAbort, show, withCallerId } from '../../../core/facade.js';
import { trackWrite } from '../../../store/facade.js';
import type { CommandOutcome, CommandsResponse } from '../../protocol/commands.js';
import { readWire, toWire } from '../../protocol/wire-values.js';
import { problemIn } from '../forwarding/forwarded-answer.js';
import type { RunOptions } from '../handler-types.js';
import { host } from '../host.js';
import { JSON_HEADERS, type Incoming, type Reply, type RequestHead } from '../http/exchange.js';
import { closedError, errorOfProblem, ProblemError } from '../http/problems.js';
import { copyOfUser, isUser } from '../login.js';
import type { AnyServeOptions } from '../options.js';
import { catchUp } from '../reads/catch-up.js';
import { RequestContext } from '../request-context.js';
import type { Routing } from '../responder.js';
import type { ServerParts } from '../route.js';
import { routeOf } from '../router.js';
import { checkId } from './read-request.js';

const OPTION_NAMES = ['user', 'id', 'store', 'request'];

/** The only headers of the caller's `request` that apply to the command. */
const TRACE_HEADERS = ['traceparent', 'tracestate'];

/**
 * Implements `run` of a handler.
 *
 * A follower forwards the call with the caller's own login. A key with which processes could vouch for users would let
 * anybody who has that key act as any user.
 */
export function directRun(parts: ServerParts, { router, authenticator, whenReady }: Routing, served: AnyServeOptions) {
  const target = `${served.prefix?.replace(/\/$/, '') ?? ''}/commands`;

  async function send(body: string, { user, id, store, request }: RunOptions): Promise<CommandOutcome> {
    const head = headOf(request);
    const login = await authenticator.loginAs(copyOfUser(user), head, store);
    await whenReady?.();
    if (parts.closed.aborted) throw closedError();
    const match = router.match(target);
    // The previous release of a node may serve no commands.
    if (match === undefined) throw router.notFound();
    const direct = { hasId: id !== undefined, hasRequest: request !== undefined };
    const context = new RequestContext({ ...incomingOf(head, target, body), direct }, {}, parts, login);
    context.onAbort(onAbort(parts.closed, () => context.abort(closedError())));
    try {
      const outcome = await outcomeIn(await routeOf(match, 'POST').handle(context));
      // The command has run, so a follower that lags or closes must not turn it into a failure.
      if (served.forward !== undefined) await catchUp(parts.store, context, outcome.position).catch(() => undefined);
      return outcome;
    } finally {
      context.abort();
    }
  }

  async function run(name: string, input: unknown, options: RunOptions): Promise<unknown> {
    try {
      const outcome = await send(bodyOf(served, name, input, options), options);
      if (outcome.status === 'rejected') throw rejectionOfRefusal(name, outcome);
      return outcome.value;
    } catch (error) {
      const failure = error instanceof ProblemError ? errorOfProblem(error.problem, error.cause) : error;
      throw withCallerId(failure, (options as RunOptions | undefined)?.id);
    }
  }

  return (name: string, input: unknown, options: RunOptions) => trackWrite(() => run(name, input, options));
}

function bodyOf({ commands = {} }: AnyServeOptions, name: string, input: unknown, options: RunOptions): string {
  checkOptions('run', options, OPTION_NAMES);
  const { user, id = host.randomId() } = options;
  if (!isUser(user))
    throw new MemoirError('OptionInvalid', 'run needs a user with an id, as `authenticate` returns it');
  if (!Object.hasOwn(commands, name))
    throw new MemoirError('OptionInvalid', `there is no command ${show(name)} in the option commands of serve`);
  checkId(id, 'id');
  const { version } = commands[name]!.options;
  // Include the user's id, so that after forwarding, the writer refuses the command if it authenticates another user.
  return JSON.stringify({ user: user.id, commands: [{ id, name, version, input: toWire(input) }] });
}

function headOf(request: RunOptions['request'] = {}): RequestHead {
  const { method = 'POST', url = 'http://localhost/', headers = new Headers() } = request;
  return { method, url, headers };
}

/** Builds the internal request. Keeps the caller's query string, from which `authenticate` may read a login. */
function incomingOf(head: RequestHead, path: string, body: string): Incoming {
  return {
    head,
    source: undefined,
    target: path + (/\?[^#]*/.exec(head.url)?.[0] ?? ''),
    header(name) {
      if (name === 'content-type') return JSON_HEADERS[name];
      return TRACE_HEADERS.includes(name) ? (head.headers.get(name) ?? undefined) : undefined;
    },
    readBody: (take) => Promise.resolve(void take(new TextEncoder().encode(body))),
    onDisconnect: () => undefined,
  };
}

async function outcomeIn({ status, headers, body }: Reply): Promise<CommandOutcome> {
  const text = typeof body === 'string' ? body : await textOf(body as AsyncIterable<Uint8Array>);
  if (status === 200) return (readWire(JSON.parse(text)) as CommandsResponse).outcomes[0]!;
  const ofMiddleware = { code: 'LogRefused', detail: `a middleware before the writer has answered ${status}` };
  throw errorOfProblem(problemIn({ status, headers, body: text }) ?? ofMiddleware);
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of chunks) text += decoder.decode(chunk, { stream: true });
  return text;
}
