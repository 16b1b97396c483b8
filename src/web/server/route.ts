import type { Warn } from '../../core/facade.js';
import type { ForwardFailures } from './forwarding/forward-failures.js';
import type { OriginalHeads } from './forwarding/original-heads.js';
import type { Reply } from './http/exchange.js';
import type { RequestContext, RequestParts } from './request-context.js';
import type { StateReader } from './resources/state-reader.js';
import type { ServedStore } from './resources/store-states.js';
import type { UserLimits } from './user-limits.js';

export type JsonObject = Readonly<Record<string, unknown>>;

export interface Route {
  readonly method: 'GET' | 'POST';
  /** Relative to the handler, with placeholders as in OpenAPI: `tables/{table}/history`. */
  readonly path: string;
  /** Answers a request. A thrown `ProblemError` becomes the answer; of other errors, the caller gets only the code. */
  handle(context: RequestContext): Reply | Promise<Reply>;
  /** The route's OpenAPI Operation Object, without the error response. Adds the schemas that it refers to. */
  describe(schemas: Record<string, JsonObject>): JsonObject;
}

/** What the routes of one handler share. */
export interface ServerParts extends RequestParts {
  /** The served store; for a state machine, its `store`. */
  readonly store: ServedStore;
  readonly users: UserLimits;
  readonly reader: StateReader;
  readonly originalHeads: OriginalHeads;
  readonly forwardFailures: ForwardFailures;
  /** Reports an error to the operator. It never throws. */
  readonly onError: (error: unknown) => void;
  /** Warns once for the handler, however many stores it serves. */
  readonly warn: Warn;
  /** Aborts when the handler stops taking HTTP requests: when it drains, or just before it closes. */
  readonly draining: AbortSignal;
  /** Aborts when the handler is closed. */
  readonly closed: AbortSignal;
}
