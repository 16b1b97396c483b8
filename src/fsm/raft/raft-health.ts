import type { ConsensusHealth } from '../host/consensus.js';
import type { RaftStatus } from './raft-types.js';

export function healthOf(id: string, status: RaftStatus): ConsensusHealth {
  const { diskProblem, certificateProblem, certificateExpiresAt } = status;
  return { diskProblem, clusterProblem: clusterProblemOf(id, status), certificateProblem, certificateExpiresAt };
}

function clusterProblemOf(id: string, status: RaftStatus): string | undefined {
  const { members, leader, joinProblem, leaderProblem, refusedPeer } = status;
  if (joinProblem !== undefined) return `it has not joined its cluster: ${joinProblem}`;
  if (members.length > 0 && !members.some((member) => member.id === id)) return 'it was removed from the cluster';
  const cause = leaderProblem ?? refusedPeer;
  return leader === undefined && cause !== undefined ? `it knows of no leader: ${cause}` : undefined;
}
