import type { ClusterStatus } from 'memoir/control';
import type { MemberStatus } from 'memoir/fsm';

import { EXIT, Failure } from '../failure.js';
import { printable, type Terminal } from './terminal.js';
import { printTable } from './text-table.js';

const HEADER = ['member', 'role', 'state', 'lag', 'release', 'deploy', 'clock'];

/** Prints the status. Fails if the node or another member does not work. */
export async function printStatus(terminal: Terminal, status: ClusterStatus, isJson: boolean): Promise<void> {
  const { id, leader, members, hasCurrentMembers, activation } = status;
  const own = problemsOf({ ...status, isReachable: true });
  if (leader === undefined) own.push(`${id} knows of no leader`);
  if (members.length > 0 && !members.some((member) => member.id === id)) own.push(`${id} is not a member`);
  if (activation?.state === 'failed') own.push(`the deploy of ${deployText(activation)}`);
  const others = hasCurrentMembers ? members.filter((member) => member.id !== id).flatMap(problemsOf) : [];
  const problems = [...own, ...others];
  if (isJson) await terminal.write(`${JSON.stringify({ ...status, leader: leader ?? null, problems })}\n`);
  else {
    await terminal.write(`${headLines(status).map(printable).join('\n')}\n`);
    const rows = members.map((member) => rowOf(member, leader));
    if (rows.length > 0) await printTable(terminal, HEADER, rows);
  }
  if (problems.length > 0)
    throw new Failure(own.length > 0 ? EXIT.failed : EXIT.degraded, printable(problems.join('; ')));
}

function problemsOf(member: Omit<MemberStatus, 'isVoter'>): string[] {
  const { id, isReachable, state, halted, waitingFor, problem } = member;
  if (!isReachable) return [`${id} is unreachable`];
  if (halted !== undefined) return [`${id}: ${halted}`];
  if (waitingFor !== undefined) return [`${id} is waiting for ${waitingFor}`];
  if (problem !== undefined) return [`${id} is ${state}, because ${problem}`];
  return state === 'running' ? [] : [`${id} is ${state}`];
}

function headLines(status: ClusterStatus): readonly string[] {
  const { id, state, appliedIndex, leader, raft, members, hasCurrentMembers, activation } = status;
  const facts = {
    node: `${id}, ${state}, release ${releaseText(status)}, applied index ${appliedIndex}`,
    leader: leader ?? 'none',
    deploy: activation ? deployText(activation) : completedDeployText(status),
    'Node.js': nodeVersions(status),
    cluster: raft?.clusterId,
    raft: raft && `term ${raft.term}, last index ${raft.lastIndex}`,
    joining: raft?.joinProblem,
    refused: raft?.refusedPeer,
    disk: raft?.diskProblem,
    tls: raft?.certificateProblem,
  };
  const lines = Object.entries(facts).flatMap(([name, text]) => (text === undefined ? [] : name.padEnd(9) + text));
  if (members.length === 0) return [...lines, '', 'No leader has listed the members since this node started.'];
  return [...lines, '', ...(hasCurrentMembers ? [] : ['This is the last list from a leader. It may be out of date.'])];
}

/** A node of memoir 0.14 reports only the number. */
function releaseText({ release, releaseId }: Pick<MemberStatus, 'release' | 'releaseId'>): string {
  return releaseId === undefined ? String(release ?? '?') : `${release} (${releaseId})`;
}

function completedDeployText(status: ClusterStatus): string | undefined {
  const reachable = status.members.filter(({ isReachable }) => isReachable);
  const isComplete = [status, ...reachable].every(({ releaseState }) => releaseState === 'active');
  return isComplete && status.hasCurrentMembers ? `release ${releaseText(status)} is complete` : undefined;
}

function deployText(activation: NonNullable<ClusterStatus['activation']>): string {
  const { state, awaited, problem } = activation;
  const release = releaseText(activation);
  if (state === 'failed') return `release ${release} has failed: ${problem}`;
  if (state === 'running') return `release ${release} prepares the data`;
  return `release ${release} waits until ${awaited.join(', ')} ${awaited.length === 1 ? 'stops' : 'stop'}`;
}

function nodeVersions(status: ClusterStatus): string {
  const members = status.members.length > 0 ? status.members : [status];
  return members.map(({ id, nodeVersion = '?' }) => `${id} ${nodeVersion}`).join(', ');
}

function rowOf(member: MemberStatus, leader: string | undefined): readonly string[] {
  const { id, isVoter, isReachable, state, lag, releaseState, clockSkewMs } = member;
  const role = isVoter ? 'voter' : 'non-voter';
  const clock = clockSkewMs === undefined ? undefined : `${clockSkewMs > 0 ? '+' : ''}${clockSkewMs} ms`;
  const cells = [isReachable ? state : 'unreachable', lag, releaseText(member), releaseState, clock];
  return [id, id === leader ? 'leader' : role, ...cells.map((cell) => String(cell ?? '?'))];
}
