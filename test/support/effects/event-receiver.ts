import { createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';

/** What an effect sends for an event: its idempotency key, its stream, and the number that the test gave it. */
export interface Sent {
  readonly key: string;
  readonly stream: string | undefined;
  readonly n: number;
}

/** A server on a local socket that counts what it receives, and refuses every tenth request. */
export class EventReceiver {
  readonly #server: Server;
  /** In the order of their first receipt. */
  readonly first: Sent[] = [];
  /** How often each key has come. */
  readonly counts = new Map<string, number>();
  #requests = 0;

  private constructor() {
    this.#server = createServer((socket) => {
      const lines = createInterface({ input: socket });
      // The sender may be killed at any time.
      for (const source of [socket, lines]) source.on('error', () => undefined);
      lines.on('line', (line) => {
        const sent = JSON.parse(line) as Sent;
        const isRefused = ++this.#requests % 10 === 0;
        if (!isRefused) this.#receive(sent);
        if (!socket.destroyed) socket.write(`${JSON.stringify({ key: sent.key, isRefused })}\n`);
      });
    });
  }

  static async listen(path: string): Promise<EventReceiver> {
    const receiver = new EventReceiver();
    await new Promise<void>((resolve) => void receiver.#server.listen(path, resolve));
    return receiver;
  }

  close(): void {
    this.#server.close();
  }

  #receive(sent: Sent): void {
    const count = this.counts.get(sent.key) ?? 0;
    this.counts.set(sent.key, count + 1);
    if (count === 0) this.first.push(sent);
  }
}
