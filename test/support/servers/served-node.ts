import type { Tables } from '../../../src/entries/index.js';
import { serve, sessionTables, type StoreHandler } from '../../../src/entries/server.js';
import { NODE, type NodeInternals } from '../../../src/fsm/node/node-internals.js';
import { testCluster, type TestNode } from '../state-machines/nodes.js';
import { authenticate, poster } from './served-bank.js';

export interface Definitions {
  readonly tables: Tables;
  readonly commands: object;
  readonly drop?: readonly string[];
}

export function withSessions(definitions: Definitions) {
  return { ...definitions, tables: { ...definitions.tables, ...sessionTables() } };
}

/** The only node of a cluster. */
export async function singleNode(definitions: Definitions): Promise<TestNode> {
  const node = await testCluster().open('n1', withSessions(definitions));
  await node.waitForRelease();
  return node;
}

/** A follower with the second release, whose leader `old` has the first. */
export async function upgradedNode(first: Definitions, second: Definitions) {
  const { open } = testCluster();
  const old = await open('n1', withSessions(first));
  await old.waitForRelease();
  const node = await open('n2', withSessions(second));
  await node.read(() => undefined);
  async function finishDeploy(): Promise<void> {
    await old.close();
    await open('n1', withSessions(second));
    await node.waitForRelease();
  }
  return { old, node, finishDeploy };
}

export function servedNode(node: TestNode, options: object) {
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
