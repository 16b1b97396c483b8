import { detached, type EventSchemas, type NoEvents, type Tables } from '../../core/facade.js';
import type { Commands } from '../../commands/command-types.js';
import type { Projection, TablesOf } from '../../store/facade.js';
import type { Consensus } from './consensus.js';
import { NodeHost } from './node-host.js';
import { nodeSettings, type AnyNodeOptions } from './node-settings.js';
import type { ClusterNode, NodeOptions, Release } from './node-types.js';
import { Node } from './node.js';

/**
 * Opens a node of a cluster. The leader runs each command as a transaction of its store, the consensus library
 * replicates the batch, and the other nodes apply it. Every node takes commands, and passes them to the leader.
 *
 * A handler need not be deterministic, unless clients or `replay` run it, too. It can run more than once for one call,
 * when the leader changes, but takes effect at most once. Its result must be plain data, because it may travel.
 *
 * If a command's handler reads an event stream, with `decideOn` or `tx.stream`, the events come from the leader's
 * history. The leader lacks old events if you delete history, or if the nodes have no `log` option. In those cases,
 * list the streams in `streamsAsState`.
 *
 * If a command's handler hangs or exhausts the memory, the leader fails. The next leader then runs the same command
 * again, and fails too. Stop the program that sends that command, and deploy a fixed handler.
 *
 * The leader sets the time of each batch, fires timers, deletes expired rows, builds projections, and runs data
 * upgrades and effects. Their handlers write with `node.run`, and `node.effects` controls deliveries from any node. A
 * new leader repeats, with the same keys, the deliveries whose outcome the last leader has not stored.
 *
 * To deploy other definitions, restart the nodes one by one. The previous release leads while one of its voters can be
 * reached, so until then, rolling back is safe. A node whose release does not fit the data still stores them and votes.
 *
 * Each node runs the `migrate` steps itself, and refuses a step that reads the clock or draws random values. A node
 * may miss any number of releases: it gets their renames, defaults and drops from the leader. If its folder does not
 * fit its release without them, its store is at offset 0, and refuses reads until the node has caught up.
 *
 * While the data do not fit a node's release, its calls fail, its streams deliver nothing, and it writes nothing as a
 * leader. A node checks the data as `openStore` does, so the checks also cover the retained history and waiting timers
 * and deliveries.
 *
 * The old leader enforces the new unique indexes whose keys it can compute. But even after `memoir plan` has passed, it
 * can write other data that the new release refuses. An upgraded node then reports the cause to `onError`, and
 * `status().activation` has it on all nodes. If no old node is left, the cluster accepts no commands, but loses
 * nothing.
 *
 * To recover, stop the deploy, and if all nodes are already upgraded, restart one node with the old release, which
 * becomes the leader. Correct the data through an old node, or correct the new release. Then restart the upgraded
 * nodes, and continue the deploy.
 *
 * A node halts if it cannot write its folder, if raftd dies, or if it gets a damaged entry.
 *
 * Keep many calls in flight: concurrent commands share a disk sync, and reads share a request to the leader.
 *
 * With `log`, backups, SQL and the inspector can read the node's folder while it runs. They can miss the newest
 * batches, which reach the folder after their commands have returned. A crash loses none, since Raft's log has them. A
 * new node, or one that has missed more than Raft keeps, copies the missing history from the leader before it is
 * `running`. Its streams and backups continue. If the leader lacks those batches, the node loses its older history. So
 * give all nodes a folder and the same `retain`.
 *
 * @param options the definitions of a {@link Release}, and the {@link NodeOptions}
 * @returns the node, without waiting for a leader: `run` and `read` do that
 * @throws (rejects) `DefinitionInvalid`; the errors of the folder and of the consensus library
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { openNode } from 'memoir/fsm';
 * import { localCluster } from 'memoir/testing';
 *
 * const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const commands = { add: commandOn(tables)(t.string, (tx, id) => tx.jobs.insert({ id }).id) };
 * await using node = await openNode({ tables, commands, consensus: localCluster().member('n1') });
 * const { value } = await node.run('add', 'web');
 * console.log(value, await node.read((db) => db.jobs.size)); // web 1
 * ```
 */
export async function openNode<
  const S extends Tables,
  C extends Commands<S & TablesOf<P>, E>,
  K extends Consensus,
  const E extends EventSchemas = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(options: Release<S, C, E, P> & NodeOptions<K>): Promise<ClusterNode<S & TablesOf<P>, C, E, K>> {
  const settings = await nodeSettings(options as unknown as AnyNodeOptions);
  // The timers of the node outlive the request that may be opening it.
  const host = await detached(() => NodeHost.open(settings));
  return new Node(host) as unknown as ClusterNode<S & TablesOf<P>, C, E, K>;
}
