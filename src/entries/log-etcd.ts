export { etcdLog, type EtcdLogOptions } from '../storage/etcd/etcd-log.js';
export type { EtcdOptions } from '../storage/etcd/etcd-block-store.js';
export type { EtcdConnection } from '../storage/etcd/etcd-client.js';
export type { EtcdTls } from '../storage/etcd/grpc-client.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../storage/blocks/shared-log.js';
