import { CLIENTS_MAX, type SyncRequest, type SyncResume } from '../../protocol/sync.js';
import { fieldsOf } from '../http/json-body.js';
import { badRequest, limitExceeded } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';

const FIELDS = ['subscriptions', 'resume', 'replaces', 'clients', 'histories', 'user', 'definitions'] as const;

/** Reads the body of `POST sync`. Its definitions are checked later, and so is each of its queries. */
export async function readSyncRequest(context: RequestContext): Promise<SyncRequest> {
  const body = fieldsOf(await context.json(), '', FIELDS);
  const { subscriptions, resume, replaces, clients = [], histories = [], user } = body;
  context.checkCaller(user, body.definitions !== undefined);
  if (!Array.isArray(subscriptions)) throw badRequest('subscriptions', 'must be a list of queries');
  if (subscriptions.length > context.limits.subscriptionsPerConnection)
    throw limitExceeded(context.limits, 'subscriptionsPerConnection');
  if (!Array.isArray(clients) || clients.length > CLIENTS_MAX || !clients.every(isText))
    throw badRequest('clients', `must be a list of at most ${CLIENTS_MAX} ids`);
  if (!Array.isArray(histories) || !histories.every(isText)) throw badRequest('histories', 'must be a list of tables');
  if (resume !== undefined) checkResume(resume);
  if (replaces !== undefined) checkReplaces(replaces);
  return body as SyncRequest;
}

function checkResume(json: unknown): asserts json is SyncResume {
  const { owner, token, subscriptions } = fieldsOf(json, 'resume', ['owner', 'token', 'subscriptions']);
  if (!isText(owner) || !isText(token) || !Array.isArray(subscriptions))
    throw badRequest('resume', 'must have the owner, the token and the subscriptions of an earlier stream');
}

function checkReplaces(json: unknown): void {
  const { stream, revision } = fieldsOf(json, 'replaces', ['stream', 'revision']);
  if (!isText(stream) || !Number.isSafeInteger(revision))
    throw badRequest('replaces', 'must have the id of a stream, and a whole number as revision');
}

function isText(json: unknown): boolean {
  return typeof json === 'string' && json.isWellFormed();
}
