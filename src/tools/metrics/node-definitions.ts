import type { MemberStatus, NodeStatus } from '../../fsm/node/status-types.js';
import type { MeasuredStats } from './measured-stats.js';
import type { Sample } from './sample.js';

const STATES: readonly NodeStatus['state'][] = ['starting', 'running', 'stale', 'halted', 'closed'];

/** False if the node may be out of touch with the leader, from which it gets the list of members. */
export function hasCurrentMembers({ leader, state }: NodeStatus): boolean {
  return leader !== undefined && state === 'running';
}

function ofNode(valueOf: (node: NodeStatus) => number | boolean) {
  return ({ node }: MeasuredStats): readonly Sample[] => (node === undefined ? [] : [{ value: Number(valueOf(node)) }]);
}

function ofMembers(valueOf: (member: MemberStatus) => number | boolean | undefined) {
  return ({ node }: MeasuredStats): readonly Sample[] => {
    if (node === undefined || !hasCurrentMembers(node)) return [];
    return node.members.flatMap((member) => {
      const value = valueOf(member);
      return value === undefined ? [] : { value: Number(value), labels: { member: member.id.toWellFormed() } };
    });
  };
}

export const OF_NODES = [
  {
    prometheus: 'memoir_node_state',
    openTelemetry: 'memoir.node.state',
    kind: 'gauge',
    unit: '{node}',
    help: '1 for the current state of the node, and 0 for the others.',
    read: ({ node }: MeasuredStats) =>
      node === undefined ? [] : STATES.map((state) => ({ value: Number(state === node.state), labels: { state } })),
  },
  {
    prometheus: 'memoir_node_is_leader',
    openTelemetry: 'memoir.node.is_leader',
    kind: 'gauge',
    unit: '{node}',
    help: '1 if the node is the leader.',
    read: ofNode(({ id, leader, state }) => leader === id && state !== 'closed'),
  },
  {
    prometheus: 'memoir_node_has_leader',
    openTelemetry: 'memoir.node.has_leader',
    kind: 'gauge',
    unit: '{node}',
    help: '1 if the node knows of a leader.',
    read: ofNode(({ leader, state }) => leader !== undefined && state !== 'closed'),
  },
  {
    prometheus: 'memoir_node_applied_index',
    openTelemetry: 'memoir.node.applied_index',
    kind: 'gauge',
    unit: '{entry}',
    help: 'Index of the last batch that the node has applied.',
    read: ofNode(({ appliedIndex }) => appliedIndex),
  },
  {
    prometheus: 'memoir_node_release',
    openTelemetry: 'memoir.node.release',
    kind: 'gauge',
    unit: '{release}',
    help: 'The option release of the node.',
    read: ofNode(({ release }) => release),
  },
  {
    prometheus: 'memoir_node_release_active',
    openTelemetry: 'memoir.node.release_active',
    kind: 'gauge',
    unit: '{node}',
    help: '1 if the deploy of the release that the node runs is complete.',
    read: ({ node }: MeasuredStats) =>
      node === undefined
        ? []
        : [{ value: Number(node.releaseState === 'active'), labels: { release_id: node.releaseId } }],
  },
  {
    prometheus: 'memoir_node_certificate_expiry_timestamp_seconds',
    openTelemetry: 'memoir.node.certificate_expiry',
    kind: 'gauge',
    unit: 's',
    help: 'Unix time at which the certificate of the node, or of its authority, expires.',
    read: ({ node }: MeasuredStats) =>
      node?.certificateExpiresAt === undefined ? [] : [{ value: node.certificateExpiresAt / 1000 }],
  },
  {
    prometheus: 'memoir_member_reachable',
    openTelemetry: 'memoir.member.reachable',
    kind: 'gauge',
    unit: '{node}',
    help: '1 if the member has recently reported to the leader.',
    read: ofMembers(({ isReachable }) => isReachable),
  },
  {
    prometheus: 'memoir_member_lag_entries',
    openTelemetry: 'memoir.member.lag',
    kind: 'gauge',
    unit: '{entry}',
    help: 'Batches by which the member is behind the leader.',
    read: ofMembers(({ lag }) => lag),
  },
  {
    prometheus: 'memoir_member_clock_skew_seconds',
    openTelemetry: 'memoir.member.clock_skew',
    kind: 'gauge',
    unit: 's',
    help: 'Clock of the member minus that of the leader.',
    read: ofMembers(({ clockSkewMs }) => (clockSkewMs === undefined ? undefined : clockSkewMs / 1000)),
  },
] as const;
