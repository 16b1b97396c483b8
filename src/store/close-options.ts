import { checkFlag } from '../platform/errors.js';

/** Options of `close`, for a store that writes to a log, for many stores, and for a node. The first call decides. */
export interface CloseOptions {
  /**
   * Another process takes over, so leave the backlog of each subscription with `name` or `after` to it. Default: false.
   *
   * `handleMessages` only finishes its running call, for which the store waits up to 5 s.
   *
   * Any other subscriber that has not finished after 250 ms fails with `StoreClosed` at its next `ack`, or after 5 s
   * without one. That makes `concatMap` drop its queue. Concurrent handlers may still run, so the store keeps the
   * subscription until no `ack` has come for a second (on a shared log, 5 s), within the 10 s of a plain `close`.
   *
   * Put `retry` after `concatMap`, so that the error drops the queue. Exit the process when `close` resolves.
   */
  readonly handover?: boolean | undefined;
}

/** Ignores all but `handover`: a `close` that is used as a listener gets any argument. @throws `OptionInvalid` */
export function isHandover(options: CloseOptions | undefined): boolean {
  return checkFlag('handover', options?.handover);
}
