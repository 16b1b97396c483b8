import { MemoirError, withDefaults } from '../../core/facade.js';
import { host } from './host.js';

/**
 * The limits of a server. Each is a whole number, or `Infinity` for no limit. Each process counts the per-user limits
 * separately.
 *
 * Queries and subscriptions run in short time slices, shared fairly among users. Commands run between the slices. The
 * default limits leave about 40 % of the heap to the store. If yours needs more, lower `memoryPerProcess`.
 */
export interface ServerLimits {
  /** The maximum size of a request body, in bytes. Default: 1 MiB. */
  readonly bodyBytes: number;
  /** The maximum nesting depth of the JSON in a request. Default: 64. */
  readonly bodyDepth: number;
  /** The maximum time in which a request body must arrive, in ms. Default: 60,000. */
  readonly msPerBody?: number;
  /** The maximum time for a call of `authenticate`, in ms. Default: 10,000. */
  readonly msPerAuthentication?: number;
  /**
   * The maximum time for which a client may read nothing of an answer, or of a stream that has ended, in ms. Beyond it,
   * the server cuts the client off. Default: 60,000.
   */
  readonly msWaitingPerConnection?: number;
  /** The maximum number of commands in one request. Default: 256. */
  readonly commandsPerRequest: number;
  /** The maximum number of open streams and requests per user, until their answers are read. Default: 100. */
  readonly connectionsPerUser: number;
  /** The maximum average number of requests per user and second. A burst may be five times as large. Default: 200. */
  readonly requestsPerSecond: number;
  /** The maximum average number of commands per user and second. A burst may be five times as large. Default: 1,000. */
  readonly commandsPerSecond: number;
  /** The maximum number of subscriptions in one sync stream. Default: 100. */
  readonly subscriptionsPerConnection: number;
  /** The maximum number of rows in a result, including related rows, or of changes in a history. Default: 50,000. */
  readonly rowsPerQuery: number;
  /**
   * The maximum number of rows that a query may read, counting only those that the user may see. Default: 250,000.
   */
  readonly workPerQuery: number;
  /** The maximum time in which a query filters, groups and sorts, without its pauses, in ms. Default: 1,000. */
  readonly msPerQuery: number;
  /**
   * The maximum size of the updates buffered for a slow client, in bytes. Beyond it, the server ends the client's
   * stream. Default: 1 MiB.
   */
  readonly bytesWaitingPerConnection: number;
  /**
   * The maximum memory that the server holds for all its users, in estimated bytes: results, subscriptions, rebuilt
   * states, pinned history and unread answers. Default: a third of the heap's limit.
   *
   * If the runtime does not report the heap's limit, the server assumes 1 GiB.
   */
  readonly memoryPerProcess?: number;
  /** The maximum part of that memory per user, in bytes. Default: half of `memoryPerProcess`. */
  readonly memoryPerUser?: number;
  /** The maximum number of times that a query follows a relation, in `with`, `$has` or a field. Default: 100. */
  readonly relationsPerQuery?: number;
  /**
   * The maximum number of values in the input of a command. Each object, array and scalar is one. Default: 20,000.
   *
   * A slow schema, command handler or access rule blocks all users, because these functions run synchronously. For
   * example, a user can send a large invalid input, for which Zod takes long to list every error. If you do not trust
   * your users, lower this limit.
   */
  readonly valuesPerInput?: number;
  /**
   * The maximum size of the stored outcomes and sessions of all users, in estimated bytes. Near it, the server refuses
   * new commands of the users who hold most. Default: the store's `outcomeBytesMax`.
   */
  readonly outcomeBytesPerStore?: number;
  /**
   * The maximum size of one user's outcomes and sessions, over all processes.
   * Default: a quarter of `outcomeBytesPerStore`.
   */
  readonly outcomeBytesPerUser?: number;
}

/** The limits with their defaults. */
export type Limits = Required<ServerLimits>;

/** Assumed for a runtime that does not tell the limit of its heap. */
const HEAP_BYTES = 2 ** 30;

const DEFAULTS = {
  bodyBytes: 2 ** 20,
  bodyDepth: 64,
  msPerBody: 60_000,
  msPerAuthentication: 10_000,
  msWaitingPerConnection: 60_000,
  commandsPerRequest: 256,
  valuesPerInput: 20_000,
  connectionsPerUser: 100,
  requestsPerSecond: 200,
  commandsPerSecond: 1000,
  subscriptionsPerConnection: 100,
  relationsPerQuery: 100,
  rowsPerQuery: 50_000,
  workPerQuery: 250_000,
  msPerQuery: 1000,
  bytesWaitingPerConnection: 2 ** 20,
};

/** @param outcomeBytesMax that of the store, if the server takes commands @throws `DefinitionInvalid` */
export function resolveLimits(given: Partial<ServerLimits> = {}, outcomeBytesMax = Infinity): Limits {
  const memoryPerProcess = given.memoryPerProcess ?? Math.floor((host.heapLimit() ?? HEAP_BYTES) / 3);
  const outcomeBytesPerStore = given.outcomeBytesPerStore ?? outcomeBytesMax;
  const outcomes = { outcomeBytesPerStore, outcomeBytesPerUser: Math.ceil(outcomeBytesPerStore / 4) };
  const defaults = { ...DEFAULTS, ...outcomes, memoryPerProcess, memoryPerUser: Math.ceil(memoryPerProcess / 2) };
  return withDefaults<Limits>('limits', given, defaults, (value) => Number.isSafeInteger(value) || value === Infinity);
}

export function invalidOption(path: string, problem: string): MemoirError {
  return new MemoirError('DefinitionInvalid', `${path} ${problem}`, { path });
}
