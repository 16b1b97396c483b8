import { deciders } from '../deciders/group.js';
import { commits } from '../durable/group.js';
import { fsm } from '../fsm/group.js';
import type { Group } from '../harness/group.js';
import { growth } from '../growth/group.js';
import { history } from '../history/group.js';
import { live } from '../live/group.js';
import { memory } from '../memory/group.js';
import { memdb } from '../peers/group.js';
import { raft } from '../raft/group.js';
import { clusterRebuilds, rebuilds } from '../rebuilds/group.js';
import { recomputing } from '../recomputing/group.js';
import { replay } from '../replay/group.js';
import { restart } from '../restart/group.js';
import { scheduler } from '../scheduler/group.js';
import { snapshots } from '../snapshots/group.js';
import { standby } from '../standby/group.js';
import { streams } from '../streams/group.js';
import { tpcc } from '../tpcc/group.js';

/** In the order in which they run. */
export const GROUPS: Readonly<Record<string, Group>> = {
  standby,
  snapshots,
  restart,
  replay,
  scheduler,
  memdb,
  commits,
  deciders,
  streams,
  live,
  history,
  recomputing,
  fsm,
  raft,
  memory,
  rebuilds,
  clusterRebuilds,
  tpcc,
  growth,
};
