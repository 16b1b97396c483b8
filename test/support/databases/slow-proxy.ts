import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export interface LinkSpeed {
  /** In each direction, for all connections together. */
  readonly bitsPerSecond: number;
  readonly roundTripMs: number;
}

/** One direction of a network link. */
class Direction {
  bytes = 0;
  readonly #speed: LinkSpeed;
  /** When all that it has taken is on its way. */
  #freeAt = 0;

  constructor(speed: LinkSpeed) {
    this.#speed = speed;
  }

  /** Reads no faster than the link sends, so that the sender notices. */
  forward(from: Socket, to: Socket): void {
    const { bitsPerSecond, roundTripMs } = this.#speed;
    const deliveries: (() => void)[] = [];
    const deliver = (act: () => void): void => {
      deliveries.push(act);
      // Timers may fire in another order.
      setTimeout(() => deliveries.shift()!(), Math.max(0, this.#freeAt - performance.now()) + roundTripMs / 2);
    };
    from.on('data', (data) => {
      const now = performance.now();
      this.bytes += data.length;
      this.#freeAt = Math.max(now, this.#freeAt) + (8_000 * data.length) / bitsPerSecond;
      deliver(() => void to.write(data));
      if (this.#freeAt - now < 100) return;
      from.pause();
      setTimeout(() => from.resume(), this.#freeAt - now - 50);
    });
    from.on('error', () => undefined); // it closes, too
    from.on('close', () => deliver(() => void to.destroy()));
  }
}

/** Forwards connections to a server on this machine as a slow network would. */
export class SlowProxy {
  readonly #target: URL;
  readonly #server: Server;
  readonly #sockets: Socket[] = [];
  readonly #down: Direction;

  private constructor(target: URL, speed: LinkSpeed) {
    const up = new Direction(speed);
    this.#down = new Direction(speed);
    this.#target = target;
    this.#server = createServer({ noDelay: true }, (client) => {
      const server = connect({ port: Number(target.port), host: target.hostname, noDelay: true });
      this.#sockets.push(client, server);
      up.forward(client, server);
      this.#down.forward(server, client);
    });
  }

  static async start(target: string, speed: LinkSpeed): Promise<SlowProxy> {
    const proxy = new SlowProxy(new URL(target), speed);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  /** The URL of the target, with the port of the proxy. */
  get url(): string {
    const url = new URL(this.#target);
    url.port = String((this.#server.address() as AddressInfo).port);
    return url.href;
  }

  /** How much the server has sent. */
  get receivedBytes(): number {
    return this.#down.bytes;
  }

  async stop(): Promise<void> {
    const closed = once(this.#server.close(), 'close');
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}
