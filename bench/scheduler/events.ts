// The events of a job scheduler, and the functions that both read models share.

import * as t from 'io-ts';
import { date } from 'memoir';

export const Id = t.strict({ id: t.string });
export const Quota = t.strict({ ns: t.string, cpu: t.number });

export const jobFields = {
  id: t.string,
  ns: t.string,
  count: t.number,
  cpu: t.number,
  labels: t.record(t.string, t.string),
};
export const allocationFields = { id: t.number, job: t.string, ns: t.string, node: t.string, cpu: t.number };

const StopReason = t.keyof({ done: null, lost: null });

export const events = {
  NodeRegistered: t.strict({ id: t.string, dc: t.string, capacity: t.number }),
  NodeDown: Id,
  Heartbeat: t.strict({ id: t.string, load: t.number }),
  JobSubmitted: t.strict(jobFields),
  EvalCreated: t.strict({ id: t.number, job: t.string }),
  EvalDone: t.strict({ id: t.number, blocked: t.boolean }),
  Placed: t.strict(allocationFields),
  Stopped: t.strict({ id: t.number, ns: t.string, cpu: t.number, since: date, why: StopReason }),
};

/** A node has a spike if its load rises by more than this between two heartbeats. */
export const SPIKE = 0.5;

export const dayOf = (at: number): string => new Date(at).toISOString().slice(0, 10);

/** In euros. */
export const priceOf = (cpu: number, ms: number): number => cpu * 0.00001 * (ms / 1000);

export const withNode = (nodes: readonly string[], node: string): string[] => [...new Set([...nodes, node])];
