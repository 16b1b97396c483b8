import { fromJson, isJson, toJson } from '../../../src/fsm/host/envelope.js';
import type { TestNode } from './nodes.js';

/** Replaces the step at which the leader passes the erased snapshot to its consensus library. */
export function atSwitch({ consensus }: TestNode, step: (restore: () => Promise<void>) => Promise<unknown>): void {
  const restore = consensus.restore.bind(consensus);
  consensus.restore = async (bytes, index) => {
    consensus.restore = restore;
    await step(() => restore(bytes, index));
  };
}

/** Lets a test see and change the requests of a follower. */
export function onRequest({ consensus }: TestNode, act: (request: Record<string, unknown>) => unknown): void {
  const send = consensus.requestLeader.bind(consensus);
  consensus.requestLeader = async (bytes) => {
    if (!isJson(bytes)) return send(bytes);
    const request = fromJson(bytes) as Record<string, unknown>;
    await act(request);
    return send(toJson(request));
  };
}
