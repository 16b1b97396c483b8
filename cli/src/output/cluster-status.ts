import type { ClusterStatus } from 'memoir/control';
import type { MemberStatus } from 'memoir/fsm';

import { EXIT, Failure } from '../failure.js';
import { printable, type Terminal } from './terminal.js';
import { printTable } from './text-table.js';

const HEADER = ['member', 'role', 'state', 'lag', 'release', 'deployed', 'clock'];

/** Prints the status. Fails if the node or another member does not work. */
export async function printStatus(terminal: Terminal, status: ClusterStatus, isJson: boolean): Promise<void> {
  const { id, leader, members, hasCurrentMembers } = status;
  const own = problemsOf({ ...status, isReachable: true });
  if (leader === undefined) own.push(`${id} knows of no leader`);
  if (members.length > 0 && !members.some((member) => member.id === id)) own.push(`${id} is not a member`);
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
  const { id, isReachable, state, halted, waitingFor, agreement, divergedAt, problem } = member;
  if (!isReachable) return [`${id} is unreachable`];
  if (halted !== undefined) return [`${id}: ${halted}`];
  if (agreement === 'diverged') return [`${id} has diverged from the majority at index ${divergedAt}`];
  if (agreement === 'disputed') return [`the state of ${id} is disputed`];
  if (divergedAt !== undefined) return [`${id} has diverged from the leader at index ${divergedAt}`];
  if (waitingFor !== undefined) return [`${id} is waiting for ${waitingFor}`];
  if (problem !== undefined) return [`${id} is ${state}, because ${problem}`];
  return state === 'running' ? [] : [`${id} is ${state}`];
}

function headLines(status: ClusterStatus): readonly string[] {
  const { id, state, release, appliedIndex, leader, raft, members, hasCurrentMembers, activation } = status;
  const agreeing = members.filter(({ agreement }) => agreement === 'agrees').map((member) => member.id);
  const facts = {
    node: `${id}, ${state}, release ${release}, applied index ${appliedIndex}`,
    leader: leader ?? 'none',
    next:
      activation && [`release ${activation.release}, ${activation.state}`, activation.problem ?? []].flat().join(': '),
    agree: agreeing.length > 0 ? agreeing.join(', ') : undefined,
    'Node.js': nodeVersions(status),
    dispute: status.dispute?.problem,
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

function nodeVersions(status: ClusterStatus): string {
  const members = status.members.length > 0 ? status.members : [status];
  return members.map(({ id, nodeVersion = '?' }) => `${id} ${nodeVersion}`).join(', ');
}

function rowOf(member: MemberStatus, leader: string | undefined): readonly string[] {
  const { id, isVoter, isReachable, state, lag, release, releases, clockSkewMs } = member;
  const role = isVoter ? 'voter' : 'non-voter';
  const clock = clockSkewMs === undefined ? undefined : `${clockSkewMs > 0 ? '+' : ''}${clockSkewMs} ms`;
  const shown = isReachable ? state : 'unreachable';
  const differs = member.agreement === 'diverged' || member.agreement === 'disputed';
  const cells = [differs ? `${shown}, ${member.agreement}` : shown, lag, release, releases?.join(', '), clock];
  return [id, id === leader ? 'leader' : role, ...cells.map((cell) => String(cell ?? '?'))];
}
