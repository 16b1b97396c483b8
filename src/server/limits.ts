import { MemoirError } from '../entries/index.js';

/** The limits of a server. Each is a whole number, or `Infinity` for none. Those per user hold in each process. */
export interface ServerLimits {
  /** The bytes in the body of a request. Default: 1 MiB. */
  readonly bodyBytes: number;
  /** How deeply the JSON of a request is nested. Default: 64. */
  readonly bodyDepth: number;
  /** The commands in one request. Default: 256. */
  readonly commandsPerRequest: number;
  /** The streams and unanswered requests of one user. Default: 100. */
  readonly connectionsPerUser: number;
  /** The requests of one user in a second, on average. Five times as many may come at once. Default: 200. */
  readonly requestsPerSecond: number;
  /** The same for commands. Default: 1,000. */
  readonly commandsPerSecond: number;
  /** The subscriptions of one sync stream. Default: 100. */
  readonly subscriptionsPerConnection: number;
  /** The rows in a result with their related rows, or the changes in a history. Default: 50,000. */
  readonly rowsPerQuery: number;
  /** The rows that a query reads, of those that the user may see; for a subscription, per batch. Default: 250,000. */
  readonly workPerQuery: number;
  /** The milliseconds for which a query runs; for a subscription, per batch. Default: 1,000. */
  readonly msPerQuery: number;
  /** The bytes of updates that wait for a client which does not read them. Default: 1 MiB. */
  readonly bytesWaitingPerConnection: number;
}

const DEFAULTS: ServerLimits = {
  bodyBytes: 2 ** 20,
  bodyDepth: 64,
  commandsPerRequest: 256,
  connectionsPerUser: 100,
  requestsPerSecond: 200,
  commandsPerSecond: 1000,
  subscriptionsPerConnection: 100,
  rowsPerQuery: 50_000,
  workPerQuery: 250_000,
  msPerQuery: 1000,
  bytesWaitingPerConnection: 2 ** 20,
};

/** @throws `DefinitionInvalid` */
export function resolveLimits(given: Partial<ServerLimits> = {}): ServerLimits {
  return withDefaults('limits', given, DEFAULTS, (value) => Number.isSafeInteger(value) || value === Infinity);
}

/** Checks an option that is an object of positive numbers, and fills in defaults. @throws `DefinitionInvalid` */
export function withDefaults<T extends object>(
  option: string,
  given: Partial<T>,
  defaults: T,
  isWhole: (value: unknown) => boolean,
): T {
  const entries = Object.entries(given).filter(([, value]) => value !== undefined);
  for (const [name, value] of entries) {
    const path = `${option}.${name}`;
    if (!Object.hasOwn(defaults, name))
      throw invalidOption(path, `is unknown: use ${Object.keys(defaults).join(', ')}`);
    if (!isWhole(value) || (value as number) < 1)
      throw invalidOption(path, `must be a whole number from 1, got ${String(value)}`);
  }
  return { ...defaults, ...Object.fromEntries(entries) };
}

export function invalidOption(path: string, problem: string): MemoirError {
  return new MemoirError('DefinitionInvalid', `${path} ${problem}`, { path });
}
