import { checkOptions } from '../../platform/errors.js';
import { SHARED_LOG_OPTIONS, sharedLog, type SharedLogOptions, type SharedLogPlan } from '../blocks/shared-log.js';
import { ETCD_OPTIONS, EtcdBlockStore, type EtcdOptions } from './etcd-block-store.js';

/** Options of `etcdLog`: how to reach etcd, and those of every shared log. */
export type EtcdLogOptions = EtcdOptions & SharedLogOptions;

/**
 * A log in etcd, for a store that several processes share. It needs no additional npm package.
 *
 * etcd suits a small log. For many writes or a long history, use JetStream or PostgreSQL. Unlike PostgreSQL, etcd and
 * JetStream elect a new leader automatically.
 *
 * A transaction resolves when it is on the disks of a majority of etcd's nodes. memoir uses gRPC, so a proxy in front
 * of etcd must pass HTTP/2. Back up the log with etcd's own tools, such as `etcdctl snapshot save`.
 *
 * Besides the log, etcd keeps everything that was written since its last compaction. All keys of a log begin with its
 * name and a colon, so one permission is enough: `etcdctl role grant-permission helpdesk --prefix=true readwrite
 * helpdesk:`.
 *
 * @param options `endpoints`, the `name` of the log, and further settings; see {@link EtcdLogOptions}
 * @returns the log, for the option `log` of `openStore`
 * @throws `OptionInvalid`
 *
 * @example
 * ```ts ignore it needs etcd
 * const log = etcdLog({ endpoints: ['http://10.0.0.1:2379', 'http://10.0.0.2:2379'], name: 'orders' });
 * const store = await openStore({ tables, log });
 * ```
 */
export function etcdLog(options: EtcdLogOptions): SharedLogPlan {
  checkOptions('etcdLog', options, [...ETCD_OPTIONS, ...SHARED_LOG_OPTIONS]);
  const connection = Object.fromEntries(
    Object.entries(options).filter(([name]) => ETCD_OPTIONS.includes(name)),
  ) as unknown as EtcdOptions;
  return { ...sharedLog(() => Promise.resolve(new EtcdBlockStore(connection)), options), hasDefaultLimit: true };
}
