import type { Observable } from 'rxjs';

import { GuardedObservable } from '../../log/streams/guarded-observable.js';
import { detached } from '../../platform/async/async-context.js';
import { MemoirError } from '../../platform/errors.js';
import type { Attempts } from './durable-subscribers.js';
import { checkSubscriptionEnvironment } from './required-environment.js';
import { ChangeSubscriber, type Source, type SubscriptionHost } from './subscriber.js';
import { Reports } from './subscription-reports.js';
import { subscriptionSettings, type AnyChangesOptions } from './subscription-settings.js';
import { SubscriptionStatus } from './subscription-status.js';
import type { AnyMessage } from './subscription-types.js';

/**
 * `changes` with `name`, `initial` or `after`.
 *
 * @throws `OptionInvalid`, `DefinitionInvalid`, `EventUnknown`, `StoreClosed`
 */
export function subscription(host: SubscriptionHost, options: AnyChangesOptions): Observable<AnyMessage> {
  const { parts, durable } = host;
  // Inside `defer`, `retry` calls `changes` again after the store has closed. Completing ends that loop.
  if (durable?.isClosed === true && durable.attempts.has(options.name!))
    return new GuardedObservable(parts.settings.onError, (sink) => sink.complete());
  const settings = subscriptionSettings(parts, options);
  const { name } = settings;
  if (name !== undefined && host.registry === undefined) {
    const advice = 'Leave it out, and keep the `position` of the messages for `after`';
    throw new MemoirError('OptionInvalid', `\`name\` needs a store from \`openStore\` that can write. ${advice}`);
  }
  if (host.stored !== undefined) checkSubscriptionEnvironment(parts.settings, options);
  const create = (): Attempts => {
    const status = new SubscriptionStatus(parts, settings.label, () => isOnlyDeliverer(host, name));
    return { reports: new Reports(parts, settings, status), owner: {} };
  };
  const attempts = name === undefined ? create() : durable!.attempts.getOrInsertComputed(name, create);
  const readers = { epoch: 0, lateAcks: 0 };
  const source: Source = { ...host, ...attempts, settings, readers };
  return new GuardedObservable<AnyMessage>(parts.settings.onError, (sink) => {
    const subscriber = new ChangeSubscriber(source, sink);
    detached(() => void subscriber.run());
    return () => subscriber.unsubscribe();
  });
}

/** True if the store has a consumer with this name, and no other process can take it over. */
function isOnlyDeliverer({ store, canLag, registry }: SubscriptionHost, name: string | undefined): boolean {
  if (registry === undefined || canLag || store.sync !== undefined) return false;
  return store.consumers!().some((one) => one.name === name);
}
