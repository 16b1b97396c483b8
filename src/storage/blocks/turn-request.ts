import { platform } from '../../platform/platform.js';

/** The name of the stored value that holds the newest request for a turn to append. */
export const TURN = 'turn';

export interface TurnRequest {
  /** Different for each request. */
  readonly id: string;
  readonly process: string;
  /** How long other processes should wait for the requester's next append, in ms; 0 for an ordinary turn. */
  readonly reservedMs: number;
}

export function encodeTurnRequest(process: string, reservedMs: number): Uint8Array {
  return new TextEncoder().encode(`${platform.lineage()} ${process} ${reservedMs}`);
}

export function decodeTurnRequest(value: Uint8Array | undefined): TurnRequest | undefined {
  const [id, process, ms = 0] = new TextDecoder().decode(value).split(' ');
  return process === undefined ? undefined : { id: id!, process, reservedMs: Number(ms) };
}
