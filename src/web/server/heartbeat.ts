import { HEARTBEAT_MS } from '../protocol/sync.js';
import { host } from './host.js';

/**
 * `Bun.serve` closes a connection that is idle for 10 s (`idleTimeout` in Bun's documentation). Its timer, that of
 * uWebSockets, has steps of 4 s, so that can happen after 8 s.
 */
const BUN_HEARTBEAT_MS = 5000;

/** The interval of heartbeats, in ms. Clients of all releases accept any that is at most `HEARTBEAT_MS`. */
export function heartbeatMs(): number {
  return host.isBun() ? BUN_HEARTBEAT_MS : HEARTBEAT_MS;
}
