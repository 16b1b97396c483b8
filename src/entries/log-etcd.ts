export { etcdLog, type EtcdLogOptions } from '../log/etcd/etcd-log.js';
export type { EtcdOptions } from '../log/etcd/etcd-block-store.js';
export type { EtcdConnection } from '../log/etcd/etcd-client.js';
export type { EtcdTls } from '../log/etcd/grpc-client.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../log/blocks/shared-log.js';
