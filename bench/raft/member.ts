// The requests that driver.ts and go/main.go answer. Each request and each answer is a line of JSON.

/** Has at most one of its fields. */
export interface Request {
  readonly load?: Load;
  /** See `retryWrite`. The answer is `{}`. */
  readonly retryMs?: number;
}

/** Callers that each wait for one call before they start the next. */
export interface Load {
  /** `transact` writes eight rows in one call, with the keys from `8 * n` on. */
  readonly work: 'write' | 'transact' | 'read';
  readonly callers: number;
  /** Calls start until this time has passed, and `least` have started. */
  readonly seconds: number;
  readonly least: number;
  /** The number of the first call. Call `n` uses key `n % keys`, and writes a value that contains `n`. */
  readonly first: number;
  readonly keys: number;
}

/** The answer to `{ load }`. Latencies are in ms. */
export interface Timing {
  readonly calls: number;
  readonly perSecond: number;
  readonly p50: number;
  readonly p99: number;
}

/** The answer to `{}`, after a linearizable read. */
export interface State {
  readonly isLeader: boolean;
  readonly term: number;
  readonly keys: number;
  /** Grows by one with each write: the revision of etcd, or the offset of memoir. */
  readonly revision: number;
  /** The ids of Node and raftd. The client of etcd does not know that of its server. */
  readonly pids?: readonly number[];
}

/** A member of a running cluster. It takes one request at a time. */
export interface Member {
  run(load: Load): Promise<Timing>;
  state(): Promise<State>;
}

export interface FailoverMember extends Member {
  /** Starts a write every `retryMs`, while the earlier ones keep waiting, until one is acknowledged. */
  retryWrite(retryMs: number): Promise<void>;
  /** Sends SIGSTOP to the member's processes, and returns a function that resumes them. */
  freeze(): Promise<() => void>;
}
