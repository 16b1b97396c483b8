// Decides who may use an inspector. Without the option `allow`, only requests with the token of `serveInspector` pass.

import type { IncomingMessage } from 'node:http';

import { printError } from '../../core/facade.js';
import { RequestProblem } from './request-parameters.js';

export type Allow = true | ((request: IncomingMessage) => boolean | Promise<boolean>);

/** The requests whose token `serveInspector` has checked. */
export const requestsWithToken = new WeakSet<IncomingMessage>();

const ALLOW_MISSING =
  'a mounted inspector needs the option allow: a function that checks the login of a request, or true if your ' +
  'server has already checked it';

/** @throws (rejects) `RequestProblem` unless the request may use the inspector */
export async function checkAdmission(allow: Allow | undefined, request: IncomingMessage): Promise<void> {
  if (allow === undefined && !requestsWithToken.has(request)) throw new RequestProblem(403, ALLOW_MISSING);
  if (typeof allow !== 'function') return;
  let verdict: unknown;
  try {
    verdict = await allow(request);
  } catch (error) {
    // The caller is not logged in, and so must not see the error.
    printError(error);
    throw new RequestProblem(500, 'the check of the login has failed');
  }
  if (verdict !== true) throw new RequestProblem(403, 'you may not use this inspector');
}
