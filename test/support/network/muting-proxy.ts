import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

import { onTestFinished } from 'vitest';

/** Forwards connections to `host:port` until the test ends. While it is muted, requests arrive and answers are lost. */
export async function mutingProxy(target: string) {
  const { hostname, port } = new URL(`tcp://${target}`);
  const sockets: Socket[] = [];
  let isMuted = false;
  let trigger: string | undefined;
  const proxy = createServer((client) => {
    const server = connect(Number(port), hostname);
    sockets.push(client, server);
    client.on('error', () => undefined).on('close', () => server.destroy());
    server.on('error', () => undefined).on('close', () => client.end());
    client.on('data', (data) => (isMuted ||= trigger !== undefined && data.includes(trigger)));
    client.pipe(server);
    server.on('data', (data) => void (isMuted || client.write(data)));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');

  function reset(): void {
    for (const socket of sockets.splice(0)) socket.destroy();
    isMuted = false;
    trigger = undefined;
  }
  onTestFinished(() => {
    proxy.close();
    reset();
  });
  return {
    address: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    /** Mutes from the first request that contains a text. */
    muteAt: (text: string) => void (trigger = text),
    reset,
  };
}
