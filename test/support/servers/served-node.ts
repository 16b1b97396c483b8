import { onTestFinished } from 'vitest';

import type { Commands } from '../../../src/entries/commands.js';
import { openNode } from '../../../src/entries/fsm.js';
import type { Tables } from '../../../src/entries/index.js';
import { serve, sessionTables, type StoreHandler } from '../../../src/entries/server.js';
import { localCluster } from '../../../src/entries/testing.js';
import { NODE, type NodeInternals } from '../../../src/fsm/host/node-internals.js';
import { authenticate, poster } from './served-bank.js';

export interface Definitions {
  readonly tables: Tables;
  readonly commands: object;
  readonly drop?: readonly string[];
}

function releaseOf(release: number, { tables, commands, drop }: Definitions) {
  return {
    release,
    tables: { ...tables, ...sessionTables() },
    commands: commands as Commands<Tables>,
    ...(drop && { drop }),
  };
}

/** The only node of a cluster in which the first release is active. It has the second, if there is one. */
export async function upgradedNode(first: Definitions, second?: Definitions) {
  const consensus = localCluster().member('a');
  const previous = releaseOf(1, first);
  const old = await openNode({ ...previous, consensus });
  await old.activate();
  if (second !== undefined) await old.close();
  const node =
    second === undefined ? old : await openNode({ ...releaseOf(2, second), previous, consensus, activation: 'manual' });
  onTestFinished(() => node.close());
  await node.read(() => undefined);
  return node;
}

export function servedNode(node: Awaited<ReturnType<typeof upgradedNode>>, options: object) {
  const errors: unknown[] = [];
  const handler = serve(node, { authenticate, onError: (error) => errors.push(error), ...options });
  const internals = Reflect.get(node, NODE) as NodeInternals;
  return { node, internals, errors, handler, post: poster(handler) };
}

/** Opens `changes` as an `EventSource` does. */
export function eventSource(handler: StoreHandler, lastId?: string, query = ''): Promise<Response> {
  const headers = { authorization: 'Bearer ada', accept: 'text/event-stream', 'last-event-id': lastId ?? '' };
  return handler(new Request(`http://bank.test/changes${query}`, { headers }));
}

/** Reads a stream until it has had a text. */
export async function readUntil({ body }: Response, wanted: string): Promise<string> {
  let text = '';
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) if ((text += chunk).includes(wanted)) break;
  return text;
}
