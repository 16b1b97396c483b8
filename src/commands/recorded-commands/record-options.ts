import { isPlainObject } from '../../codecs/values/plain-data.js';
import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../../platform/errors.js';
import { personalRules, type PersonalRule } from '../../codecs/definitions/personal-fields.js';

export interface RecordSettings {
  readonly userFields: readonly string[];
  readonly userRules: readonly PersonalRule[] | undefined;
  readonly bytesMax: number;
  readonly onError: (error: unknown) => void;
}

/** @throws `DefinitionInvalid` */
export function recordSettings(given: unknown, onError: RecordSettings['onError']): RecordSettings {
  const options = given === true ? {} : given;
  if (!isPlainObject(options))
    throw invalid('record', `must be true, false or { user, personal, bytesMax }, got ${show(given)}`);
  refuseUnknownOptions('record.', options, ['user', 'personal', 'bytesMax']);
  const { user = [], personal, bytesMax = 2 ** 18 } = options;
  if (!Array.isArray(user) || !user.every((name) => typeof name === 'string'))
    throw invalid('record.user', `must be a list of the names of fields, got ${show(user)}`);
  if (typeof bytesMax !== 'number' || !(bytesMax > 0))
    throw invalid('record.bytesMax', `must be a positive number, got ${show(bytesMax)}`);
  const userRules = personalRules('record.personal', personal, ['id', ...user]);
  return { userFields: [...user], userRules, bytesMax, onError };
}
