// The process of the tracker's server.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { nodeHandler } from 'memoir/server/node';

import { offer } from './offer.js';
import { serveTracker } from './tracker.js';

const dir = mkdtempSync(join(tmpdir(), 'memoir-neighbours-'));
process.on('exit', () => rmSync(dir, { recursive: true, force: true }));

const { handler, writeMany } = await serveTracker(dir, Number(process.argv[2]));

/** The bytes of the heap and of buffers that are in use. */
function memory(): number {
  gc!();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

const server = createServer({ keepAliveTimeout: 60_000 }, nodeHandler(handler));
await once(server.listen(0, '127.0.0.1'), 'listening');

const controls = { memory, writeMany, port: () => (server.address() as AddressInfo).port };
export type ServerControls = typeof controls;
offer(controls);
