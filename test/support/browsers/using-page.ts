// A page that disposes of each kind of memoir's objects with `using`.

import * as t from 'io-ts';
import { createStore, openReplica, openStore, readSnapshot, table } from 'memoir';
import { connect } from 'memoir/client';
import { commandOn } from 'memoir/commands';
import { createFsm, openNode } from 'memoir/fsm';
import { indexedDbLog } from 'memoir/log/indexeddb';
import { localCluster } from 'memoir/testing';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const commands = { add: commandOn(tables)(t.string, (tx, id) => void tx.notes.insert({ id })) };

/** Returns the names of the objects whose `close` has been called at the end of their block. */
export async function dispose(): Promise<string[]> {
  const closed = new Set<string>();
  function watched<A extends { close(): unknown }>(name: string, object: A): A {
    const close = object.close.bind(object);
    return Object.defineProperty(object, 'close', { value: () => (closed.add(name), close()) });
  }
  {
    using store = watched('store', createStore({ tables }));
    using _view = watched('view', store.asOf(store.head));
    using _consumer = watched(
      'consumer',
      store.consume(() => {}, { policy: 'coalesceByKey' }),
    );
    using _snapshot = watched('snapshot', store.snapshot());
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    using _replica = watched('replica', openReplica({ tables, snapshot }));
    using _machine = watched('state machine', createFsm({ tables, commands }));
    await using _durable = watched('durable store', await openStore({ tables, log: indexedDbLog({ name: 'notes' }) }));
    using _client = watched('client', connect({ url: '/', tables, commands, user: { id: 'ada' } }));
  }
  return [...closed].reverse();
}

/** Runs a command on a node, whose own code has `using` declarations, and returns the number of rows. */
export async function runOnNode(): Promise<number> {
  await using node = await openNode({ tables, commands, consensus: localCluster().member('n1') });
  await node.run('add', 'a');
  return await node.read((db) => db.notes.size);
}

const ownNames = () => [globalThis, Symbol].flatMap((object) => Object.getOwnPropertyNames(object));

/** The names of the built-ins for disposal that the page has. */
export const builtIns = (): string[] => ownNames().filter((name) => /dispos|^SuppressedError$/i.test(name));
