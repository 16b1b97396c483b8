// The scheduler's read model in memoir: two projections with folds, two pipelines and a `groupBy`.

import * as t from 'io-ts';
import { date, projection, table } from 'memoir';
import { count, groupBy, ofType, pipeline, put, scanBy, sum } from 'memoir/folds';
import { filter, map } from 'rxjs';

import { allocationFields, dayOf, events, jobFields, priceOf, Quota, SPIKE, withNode } from './events.js';

const Node = t.strict({ id: t.string, dc: t.string, free: t.number, up: t.boolean, seen: date });
const Job = t.strict({ ...jobFields, nodes: t.readonlyArray(t.string), modifyIndex: t.number });
const Status = t.keyof({ pending: null, blocked: null });
const Evaluation = t.strict({ id: t.number, job: t.string, status: Status, jitter: t.number });
const Allocation = t.strict({ ...allocationFields, since: date });
const Bill = t.strict({ ns: t.string, day: t.string, eur: t.number });

const clusterOf = (version: number) =>
  projection({
    name: 'cluster',
    version,
    events,
    tables: {
      nodes: table(Node, { primaryKey: 'id', indexes: { byFree: ['up', 'free'] } }),
      jobs: table(Job, { primaryKey: 'id' }),
      evals: table(Evaluation, { primaryKey: 'id' }),
      allocs: table(Allocation, { primaryKey: 'id', indexes: { byJob: ['job'], byNode: ['node'] } }),
      usage: table(Quota, { primaryKey: 'ns' }),
    },
    on: {
      NodeRegistered(tx, { data: { id, dc, capacity } }) {
        tx.nodes.put({ id, dc, free: capacity, up: true, seen: new Date(tx.at) });
      },
      NodeDown(tx, { data }) {
        tx.nodes.update(data.id, { up: false });
      },
      Heartbeat(tx, { data }) {
        tx.nodes.update(data.id, { up: true, seen: new Date(tx.at) });
      },
      JobSubmitted(tx, { data }, { offset }) {
        tx.jobs.put({ ...data, nodes: [], modifyIndex: offset });
      },
      EvalCreated(tx, { data }) {
        tx.evals.insert({ ...data, status: 'pending', jitter: tx.random() });
      },
      EvalDone(tx, { data }) {
        if (data.blocked) tx.evals.update(data.id, { status: 'blocked' });
        else tx.evals.delete(data.id);
      },
      Placed(tx, { data }) {
        tx.allocs.insert({ ...data, since: new Date(tx.at) });
        tx.nodes.update(data.node, (node) => ({ ...node, free: node.free - data.cpu }));
        tx.jobs.update(data.job, (job) => ({ ...job, nodes: withNode(job.nodes, data.node) }));
        tx.usage.put({ ns: data.ns, cpu: (tx.usage.get(data.ns)?.cpu ?? 0) + data.cpu });
      },
      Stopped(tx, { data }) {
        const { id, node, ns, cpu } = tx.allocs.getOrThrow(data.id);
        tx.allocs.delete(id);
        tx.nodes.update(node, (row) => ({ ...row, free: row.free + cpu }));
        tx.usage.update(ns, (row) => ({ ...row, cpu: row.cpu - cpu }));
      },
    },
  });

export type Cluster = ReturnType<typeof clusterOf>;

const billingOf = (version: number) =>
  pipeline({
    name: 'billing',
    version,
    events,
    tables: { bills: table(Bill, { primaryKey: ['ns', 'day'] }) },
    pipe: ({ events: all, saved }) =>
      all.pipe(
        ofType('Stopped'),
        map(({ data, at }) => ({ ns: data.ns, day: dayOf(at), eur: priceOf(data.cpu, at - data.since.getTime()) })),
        scanBy(
          saved.bills,
          ({ ns, day }) => [ns, day],
          (bill, item) => ({ ...item, eur: (bill?.eur ?? 0) + item.eur }),
        ),
      ),
  });

const loadOf = (version: number) =>
  pipeline({
    name: 'load',
    version,
    events,
    durable: true,
    tables: { spikes: table(t.strict({ id: t.string, rise: t.number }), { primaryKey: 'id' }) },
    pipe: ({ events: all, saved, durable }) =>
      all.pipe(
        ofType('Heartbeat'),
        map(({ data }) => data),
        durable.pairwise('last', { per: ({ id }) => id }),
        filter(([before, after]) => after.load - before.load > SPIKE),
        map(([before, after]) => put(saved.spikes, { id: after.id, rise: after.load - before.load })),
      ),
  });

const placementsOf = (version: number) =>
  projection({
    name: 'placements',
    version,
    events,
    tables: { placedOn: table(t.strict({ node: t.string, n: t.number }), { primaryKey: 'node' }) },
    on: {
      Placed(tx, { data: { node } }) {
        tx.placedOn.put({ node, n: (tx.placedOn.get(node)?.n ?? 0) + 1 });
      },
    },
  });

/** All five projections, with one version. */
export function projectionsOf(version: number) {
  const cluster = clusterOf(version);
  const { allocs } = cluster.tables;
  const measures = { n: count(), cpu: sum('cpu') };
  const perNode = groupBy({ name: 'perNode', version, of: { allocs }, by: 'node', measures });
  return [cluster, billingOf(version), perNode, loadOf(version), placementsOf(version)] as const;
}
