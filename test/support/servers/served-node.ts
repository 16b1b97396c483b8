import { Subject } from 'rxjs';

import type { Commands } from '../../../src/entries/commands.js';
import type { Tables } from '../../../src/entries/index.js';
import { serve, sessionTables, type StoreHandler } from '../../../src/entries/server.js';
import { buildFsm } from '../../../src/fsm/create-fsm.js';
import { NODE, type GivenRelease, type NodeInternals } from '../../../src/fsm/host/node-internals.js';
import type { NodeStatus } from '../../../src/fsm/host/node-types.js';
import { SETTINGS } from '../../../src/fsm/setup.js';
import { COMPACT, internalsOf } from '../../../src/store/facade.js';
import { authenticate, poster } from './served-bank.js';

export interface Definitions {
  readonly tables: Tables;
  readonly commands: object;
}

function releaseOf(number: number, { tables, commands }: Definitions): GivenRelease {
  const all = { tables: { ...tables, ...sessionTables() }, commands: commands as Commands<Tables> };
  return { number, ...all, createBlank: () => buildFsm(all) };
}

/** A node without a cluster, whose status and machine a test sets. It begins with the first of its releases. */
export function servedNode(definitions: readonly Definitions[], options: object = {}) {
  const releases = definitions.map((one, i) => releaseOf(i + 1, one));
  let retiring = new AbortController();
  const current = { fsm: releases[0]!.createBlank(), release: releases[0]!, retired: retiring.signal };
  const machines = { current, replacements: new Subject<never>() };
  const status: { -readonly [N in keyof NodeStatus]: NodeStatus[N] } = {
    id: 'a',
    state: 'running',
    leader: 'a',
    release: 1,
    appliedIndex: 0,
    members: [],
  };
  const internals: NodeInternals = {
    machines,
    newest: releases.at(-1)!,
    previous: releases.at(-2),
    status: () => status,
    propose: ({ fsm }, data) => Promise.resolve(fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data })),
  };
  /** Replaces the machine by one of the newest release. @param whenClosed runs between the two */
  async function replace({ isEmpty = false, whenClosed = async (): Promise<void> => {} } = {}): Promise<void> {
    const fsm = internals.newest.createBlank();
    const old = machines.current.fsm;
    if (!isEmpty) {
      await fsm.restore(old.snapshot().persist());
      // The batch of the activation, after which the streams get no turn.
      const entry = { index: old.appliedIndex + 1, term: 1, data: old.encode(SETTINGS, { streams: [], limits: {} }) };
      for (const machine of [old, fsm]) machine.apply(entry);
      internalsOf(fsm.store)[COMPACT]!(fsm.store.head + 1);
    }
    retiring.abort();
    old.close();
    await whenClosed();
    retiring = new AbortController();
    machines.current = { fsm, release: internals.newest, retired: retiring.signal };
  }
  const errors: unknown[] = [];
  const given = { authenticate, onError: (error: unknown) => errors.push(error), ...options };
  const handler = (serve as (node: object, options: object) => StoreHandler)({ [NODE]: internals }, given);
  return { internals, status, replace, errors, handler, post: poster(handler) };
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
