import { checkOptions } from '../../platform/errors.js';
import { SHARED_LOG_OPTIONS, sharedLog, type SharedLogOptions, type SharedLogPlan } from '../blocks/shared-log.js';
import { JetStreamBlockStore } from './jetstream-block-store.js';
import { JETSTREAM_OPTIONS, type JetStreamOptions } from './jetstream-options.js';

/** Options of `jetstreamLog`: how to reach NATS, and those of every shared log. */
export type JetStreamLogOptions = JetStreamOptions & SharedLogOptions;

/**
 * A log in NATS JetStream, for a store that several processes share. It needs the packages `@nats-io/jetstream` and
 * `@nats-io/transport-node`. If esbuild bundles your program as an ES module, pass `--external:@nats-io/*` to leave out
 * the NATS client.
 *
 * If you create its streams yourself, give `memoir_<name>_blocks` the subject `memoir.<name>.blocks`, republished to
 * `memoir.<name>.stored`. Give `memoir_<name>_values` the subject `memoir.<name>.values.*`, and
 * `max_msgs_per_subject: 1`. Settings with which NATS could lose messages are refused with `LogRefused`, also if they
 * are changed while the log is open. `caps.durability` is `os`, because a client cannot see `sync_interval`.
 *
 * Do not limit the streams by `max_age` or `discard: old`. For the log `helpdesk`, the NATS user needs these
 * permissions, where `<stream>` is the name of each stream:
 *
 * - publish, to read: `$JS.API.STREAM.INFO.<stream>`, `$JS.API.STREAM.MSG.GET.<stream>`
 * - publish, to write: `memoir.helpdesk.blocks`, `memoir.helpdesk.values.*`, `$JS.API.STREAM.PURGE.<stream>`
 * - publish, to create the streams: `$JS.API.STREAM.CREATE.<stream>`
 * - subscribe: `_INBOX.>`, `memoir.helpdesk.stored`
 *
 * Back up the log's two streams with the tools of NATS.
 *
 * @param options `servers`, the `name` of the log, and further settings; see {@link JetStreamLogOptions}
 * @returns the log, for the option `log` of `openStore`
 * @throws `OptionInvalid`
 *
 * @example
 * ```ts ignore it needs NATS
 * const log = jetstreamLog({ servers: ['nats://10.0.0.1:4222', 'nats://10.0.0.2:4222'], name: 'orders' });
 * const store = await openStore({ tables, log });
 * ```
 */
export function jetstreamLog(options: JetStreamLogOptions): SharedLogPlan {
  checkOptions('jetstreamLog', options, [...JETSTREAM_OPTIONS, ...SHARED_LOG_OPTIONS]);
  const connection = Object.fromEntries(
    Object.entries(options).filter(([name]) => JETSTREAM_OPTIONS.includes(name)),
  ) as unknown as JetStreamOptions;
  return { ...sharedLog(() => JetStreamBlockStore.open(connection), options), hasDefaultLimit: true };
}
