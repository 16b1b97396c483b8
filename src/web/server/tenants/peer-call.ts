import { host } from '../host.js';
import type { PeerRequest } from './peer-request.js';
import { startBackgroundTimer } from '../timer.js';

/** The time in which another process must accept a connection, in ms. */
const CONNECT_MS = 1000;

/** The module comes from `host`, so that `memoir/server` loads in any runtime. */
type Http = Extract<ReturnType<typeof host.http>, { IncomingMessage: unknown }>;

export type PeerResponse = InstanceType<Http['IncomingMessage']>;

/** One HTTP request to another process. */
export class PeerCall {
  readonly response: Promise<PeerResponse>;
  isCancelled = false;
  readonly #request: ReturnType<Http['request']>;

  constructor(address: URL, { body, ...head }: PeerRequest) {
    // Verify the TLS certificate against the address, not the header Host. An IP address has no server name.
    const servername = /^[\d.]+$|:/.test(address.hostname) ? '' : address.hostname;
    const options = { ...head, servername };
    const request = (this.#request = host.http(address.protocol).request(address, options));
    this.response = new Promise((resolve, reject) => request.on('response', resolve).on('error', reject));
    request.on('socket', (socket) => {
      if (!socket.connecting) return;
      const giveUp = (): void => void (socket.connecting && request.destroy(new Error('connecting has timed out')));
      // Wait one more turn before giving up: after a blocked event loop, timers fire before the `connect` event.
      const cancelTimer = startBackgroundTimer(CONNECT_MS, () => void host.pause().then(giveUp));
      socket.once('connect', cancelTimer);
    });
    request.end(body);
  }

  /** True if the socket was reused. A failure may then only mean that the peer has closed an idle connection. */
  get hasReusedConnection(): boolean {
    return this.#request.reusedSocket;
  }

  /** Makes the response, or the reading of its body, fail. */
  readonly cancel = (): void => {
    this.isCancelled = true;
    this.#request.destroy();
  };
}
