import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** How long the server gets to execute a request whose answer is lost, in ms. */
const EXECUTION_MS = 200;

/** Forwards connections to a server on this machine, and can lose a request or its answer. */
export class LossyProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #losing: { readonly text: string; readonly isForwarded: boolean; readonly done: () => void } | undefined;
  #staysDown = false;

  private constructor(target: URL) {
    this.#server = createServer((client) => this.#forward(client, target));
  }

  static async start(target: string): Promise<LossyProxy> {
    const proxy = new LossyProxy(new URL(target));
    proxy.#server.listen(0, '127.0.0.1');
    await once(proxy.#server, 'listening');
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /**
   * Cuts the connection on which a text is sent next. Resolves then.
   *
   * @param isForwarded whether the server receives the request, so that only its answer is lost
   */
  lose(text: string, isForwarded: boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#losing = { text, isForwarded, done: resolve };
    });
  }

  /** Loses the answer to the next request with a text, and all later requests until the returned function is called. */
  goDownAfter(text: string): () => void {
    void this.lose(text, true);
    this.#staysDown = true;
    return () => void (this.#staysDown = false);
  }

  async stop(): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #forward(client: Socket, { hostname, port }: URL): void {
    const server = connect(Number(port), hostname);
    let isCut = false;
    const cut = (): void => {
      client.destroy();
      server.destroy();
    };
    for (const socket of [client, server]) {
      this.#sockets.add(socket);
      socket.on('error', cut);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        cut();
      });
    }
    server.on('data', (data) => void (isCut || client.write(data)));
    client.on('data', (data) => {
      const losing = this.#losing;
      if (losing === undefined && this.#staysDown && !isCut) return cut();
      if (losing === undefined || !data.includes(losing.text)) return void (isCut || server.write(data));
      this.#losing = undefined;
      isCut = true;
      if (losing.isForwarded) server.write(data);
      setTimeout(() => {
        cut();
        losing.done();
      }, EXECUTION_MS);
    });
  }
}
