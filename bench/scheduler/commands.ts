// The scheduler's commands, which decide on the current rows and emit the events.

import * as t from 'io-ts';
import { schedule, table } from 'memoir';
import { commandOn } from 'memoir/commands';

import { events, Id, Quota } from './events.js';
import type { Cluster } from './projections.js';

/** A node is down if it sends no heartbeat for this long. */
const HEARTBEAT_TIMEOUT_MS = 30_000;

export const quotas = table(Quota, { primaryKey: 'ns' });

export function commandsOn(cluster: Cluster) {
  const command = commandOn({ quotas, ...cluster.tables }, events);
  const expire = command(Id, (tx, { id: node }) => {
    tx.emit('NodeDown', { id: node });
    for (const { id, job, ns, cpu, since } of tx.allocs.scan('byNode', { prefix: [node] })) {
      tx.emit('Stopped', { id, ns, cpu, since, why: 'lost' });
      tx.emit('EvalCreated', { id: tx.nextId('eval'), job });
    }
  });
  return {
    expire,
    setQuota: command(Quota, (tx, quota) => void tx.quotas.put(quota)),
    register: command(events.NodeRegistered, (tx, node) => {
      tx.emit('NodeRegistered', node, { stream: `node-${node.id}` });
    }),
    heartbeat: command(events.Heartbeat, (tx, beat) => {
      tx.emit('Heartbeat', beat);
      schedule(tx, expire, { id: beat.id }, { at: tx.at + HEARTBEAT_TIMEOUT_MS, key: `ttl-${beat.id}` });
    }),
    submit: command(events.JobSubmitted, (tx, job) => {
      tx.emit('JobSubmitted', job, { stream: `job-${job.id}` });
      tx.emit('EvalCreated', { id: tx.nextId('eval'), job: job.id });
    }),
    evaluate: command(t.number, (tx, id) => {
      const { id: job, ns, cpu, count } = tx.jobs.getOrThrow(tx.evals.getOrThrow(id).job);
      const limit = tx.quotas.getOrThrow(ns).cpu;
      while (tx.allocs.count('byJob', { prefix: [job] }) < count) {
        const node = tx.nodes.last('byFree', { prefix: [true] });
        const isOverQuota = (tx.usage.get(ns)?.cpu ?? 0) + cpu > limit;
        if (node === undefined || node.free < cpu || isOverQuota)
          return void tx.emit('EvalDone', { id, blocked: true });
        tx.emit('Placed', { id: tx.nextId('alloc'), job, ns, node: node.id, cpu });
      }
      tx.emit('EvalDone', { id, blocked: false });
    }),
    stop: command(Id, (tx, { id: job }) => {
      for (const { id, ns, cpu, since } of tx.allocs.scan('byJob', { prefix: [job] }))
        tx.emit('Stopped', { id, ns, cpu, since, why: 'done' });
    }),
  };
}
