import type { ClusterAction, ClusterStatus } from 'memoir/control';
import type { recoverRaft } from 'memoir/internal';

type Change = Exclude<ClusterAction, { readonly action: 'status' }>;

/** Describes what an action has done, or would do. */
export function changeLines(request: Change, status: ClusterStatus): readonly string[] {
  if (request.action === 'transfer') return [`the leader is ${status.leader ?? 'unknown'}`];
  if (request.action === 'remove') {
    if (request.dryRun !== true) return [`removed ${request.id}: stop it if it is still running`];
    const voters = status.members.filter(({ id, isVoter }) => isVoter && id !== request.id).map(({ id }) => id);
    const majority = Math.floor(voters.length / 2) + 1;
    return [`This would remove ${request.id}. The cluster would then need ${majority} of ${voters.join(', ')}.`];
  }
  if (request.action === 'resume') return [`resumed ${request.effect}`];
  if (request.action === 'delete-history') {
    const what = `the batches up to ${request.offset} on every member`;
    if (request.dryRun !== true) return [`deleted ${what}`];
    return [
      `This would delete ${what}, and from each backup at its next update.`,
      request.force === true
        ? 'A subscriber that has not read them would lose their events.'
        : 'It would first wait until all named subscribers have read them.',
    ];
  }
  if (request.dryRun !== true)
    return [
      `restored ${request.backup}: effects wait for "memoir cluster DIR resume"`,
      'Check "memoir consumers" for subscriptions that need a seek, and back up to a new folder.',
    ];
  return [
    `This would replace the state of every member with ${request.backup}.`,
    request.keepHistory === true
      ? 'Every member would get its history. All writes since that backup would be lost. Run "memoir backup" first.'
      : 'All writes since that backup, and the history on every member, would be lost. Run "memoir backup" first.',
  ];
}

export function recoveryPreview(dir: string, advertise: string | undefined): readonly string[] {
  return [
    `This would make the node of ${dir} the only member of a new cluster, at ${advertise ?? 'its last address'}.`,
    'Use it only if a majority is permanently lost, or all addresses have changed.',
    '',
    'The node keeps its state and history. Writes that it has not received are lost, even acknowledged ones.',
    'Writes that it has received take effect, even those that were never acknowledged.',
    '',
    'First:',
    '1. Run "memoir cluster DIR status" on each survivor. Choose the one with the highest applied index, and among',
    '   equals the highest last index. Do not choose one that has halted.',
    '2. Stop all members, and keep them from restarting: a majority of them would continue as a second cluster.',
    '3. Copy the folders of the chosen node. Recover only that node.',
  ];
}

export function recoveredLines(recovery: Awaited<ReturnType<typeof recoverRaft>>): readonly string[] {
  const { id, address, clusterId, removed } = recovery;
  return [
    `${id} is the only member of the new cluster ${clusterId}. Writes that it had not received are lost.`,
    ...(removed.length > 0 ? [`Removed: ${removed.join(', ')}. Never start them with their old folders.`] : []),
    '',
    'Next:',
    `1. Start ${id} with its existing folders, advertising ${address}.`,
    `2. Start the other nodes with empty folders and join: ['${address}'], or a bootstrap that lists it.`,
    '3. Check "memoir cluster DIR status", and take a new backup.',
  ];
}
