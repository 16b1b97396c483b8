import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { onTestFinished } from 'vitest';

/**
 * A proxy in front of each node's port, which can cut each direction between two nodes. As in a real partition, no
 * connection is closed. Its bytes arrive late: TCP's backoff can add as much time as the partition has lasted.
 */
export class Network {
  /** The process id of each node's raftd. */
  readonly pids = new Map<string, number>();
  readonly #cuts = new Set<string>();

  cut(senders: readonly string[], receivers: readonly string[]): void {
    for (const from of senders) for (const to of receivers) this.#cuts.add(`${from} ${to}`);
  }

  heal(): void {
    this.#cuts.clear();
  }

  async forward(id: string, port: number, nodePort: number): Promise<void> {
    const proxy = createServer({ noDelay: true }, (client) => {
      const server = connect({ port: nodePort, host: '127.0.0.1', noDelay: true });
      const clientPort = client.remotePort!;
      let found: string | undefined;
      const caller = () => (found ??= this.#ownerOf(clientPort, port));
      void this.#copy(client, server, () => `${caller()} ${id}`);
      void this.#copy(server, client, () => `${id} ${caller()}`);
    });
    onTestFinished(() => {
      this.heal();
      proxy.close();
    });
    await once(proxy.listen(port, '127.0.0.1'), 'listening');
  }

  async #copy(from: Socket, to: Socket, direction: () => string): Promise<void> {
    const isCut = () => this.#cuts.size > 0 && this.#cuts.has(direction());
    to.on('error', () => undefined);
    try {
      for await (const chunk of from) {
        for (let backoffMs = 200; isCut(); backoffMs *= 2) await sleep(backoffMs, undefined, { ref: false });
        to.write(chunk as Buffer);
      }
      to.end();
    } catch {
      to.destroy();
    }
  }

  /** The node that has opened a connection, by the inode of its socket: see proc_net(5) and proc_pid_fd(5) of Linux. */
  #ownerOf(...ports: readonly number[]): string | undefined {
    const ends = ports.map((port) => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`).join(' ');
    const lines = readFileSync('/proc/net/tcp', 'utf8').split('\n');
    const inode = lines
      .find((line) => line.includes(ends))
      ?.trim()
      .split(/\s+/)[9];
    return [...this.pids].find(([, pid]) => openFilesOf(pid).includes(`socket:[${inode}]`))?.[0];
  }
}

function openFilesOf(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`);
    } catch {
      return []; // closed meanwhile
    }
  });
}
