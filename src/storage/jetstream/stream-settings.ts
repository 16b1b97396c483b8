import { DiscardPolicy, PersistMode, RetentionPolicy, StorageType, type StreamConfig } from '@nats-io/jetstream';

import { MemoirError } from '../../platform/errors.js';

/** The settings that a stream gets if it is new. */
export type WantedSettings = Partial<StreamConfig> & Pick<StreamConfig, 'name' | 'subjects'>;

/** A full stream must refuse new messages instead of removing old ones. */
export const SAFE_SETTINGS = {
  storage: StorageType.File,
  retention: RetentionPolicy.Limits,
  discard: DiscardPolicy.New,
};

/**
 * Returns an error that lists all stream settings that can lose or corrupt data, if any. Older servers omit settings
 * that they do not support. See https://docs.nats.io/nats-concepts/jetstream/streams#configuration.
 */
export function unsafeSettingsError(found: Partial<StreamConfig>, wanted: WantedSettings): MemoirError | undefined {
  const reasons = [...removals(found, wanted), ...otherFaults(found, wanted)].filter((reason) => reason !== false);
  if (reasons.length === 0) return undefined;
  const message = `the stream ${wanted.name} has settings that can lose data: ${reasons.join('; ')}`;
  return new MemoirError('LogRefused', `${message}. Change them with nats stream edit`, { reasons });
}

/** Warnings for settings that differ from the wanted ones, and are only slower or less available. */
export function settingWarnings(found: StreamConfig, wanted: WantedSettings, replicas = 1): readonly MemoirError[] {
  const { republish, max_msgs_per_subject } = wanted;
  return [
    found.num_replicas < replicas && `num_replicas is ${found.num_replicas}, although replicas is ${replicas}`,
    republish !== undefined &&
      found.republish?.dest !== republish.dest &&
      `republish does not have the destination ${republish.dest}, so other processes see a block up to a second late`,
    max_msgs_per_subject === 1 &&
      !(found.max_msgs_per_subject > 0) &&
      'max_msgs_per_subject is not 1, so replaced values are never removed',
  ]
    .filter((problem) => problem !== false)
    .map((problem) => new MemoirError('LogRefused', `in the stream ${wanted.name}, ${problem}`));
}

/** Lists the settings under which the server would drop messages by itself. */
function removals(found: Partial<StreamConfig>, wanted: WantedSettings): readonly (string | false)[] {
  const { storage, retention, max_age = 0, max_bytes = 0, max_msgs = 0, max_msgs_per_subject = 0 } = found;
  const discardsOld = found.discard !== DiscardPolicy.New;
  const refusesPerSubject = found.discard_new_per_subject === true;
  const replaces = wanted.max_msgs_per_subject !== undefined;
  return [
    storage !== StorageType.File && `storage is ${storage}, and must be file`,
    retention !== RetentionPolicy.Limits && `retention is ${retention}, and must be limits`,
    max_age > 0 && 'max_age must be unlimited',
    discardsOld && max_bytes > 0 && 'max_bytes needs discard: new',
    discardsOld && max_msgs > 0 && 'max_msgs needs discard: new',
    !replaces && max_msgs_per_subject > 0 && !refusesPerSubject && 'max_msgs_per_subject must be unlimited',
    replaces && refusesPerSubject && 'discard_new_per_subject must be off',
    found.allow_rollup_hdrs === true && 'allow_rollup_hdrs must be off',
    found.allow_msg_ttl === true && 'allow_msg_ttl must be off',
    found.persist_mode === PersistMode.Async && 'persist_mode must not be async',
  ];
}

/** Lists the settings that add or alter messages, or that suppress acknowledgements or republished content. */
function otherFaults(found: Partial<StreamConfig>, wanted: WantedSettings): readonly (string | false)[] {
  const { subjects = [], sources = [], first_seq = 0, republish } = found;
  const sendsHeadersOnly = republish?.headers_only === true && republish.dest === wanted.republish?.dest;
  return [
    subjects.join() !== wanted.subjects.join() && `subjects must be ${wanted.subjects.join()} and no others`,
    found.mirror !== undefined && 'mirror must not be set',
    sources.length > 0 && 'sources must be empty',
    found.subject_transform !== undefined && 'subject_transform must not be set',
    first_seq > 1 && 'first_seq must not be set',
    found.no_ack === true && 'no_ack must be off',
    sendsHeadersOnly && 'republish must not be headers_only',
  ];
}
