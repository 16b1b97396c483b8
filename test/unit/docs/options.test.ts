import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { root } from '../../support/repository/repository.js';
import { docText, type Node, parse } from '../../support/repository/source.js';

/** An interface in `src`, and the option that it describes if it is nested in one. */
type Declared = readonly [path: string, name: string, within?: string];

/** The interfaces whose own members the table under each heading lists. */
const TABLES: Readonly<Record<string, readonly Declared[]>> = {
  createStore: [
    ['core/store-options.ts', 'CoreOptions'],
    ['txn/writes/write-context.ts', 'Limits'],
    ['commands/timers/timer-types.ts', 'TimerOptions'],
    ['commands/commands-feature.ts', 'CommandStoreOptions'],
    ['commands/remembered-outcomes.ts', 'CommandRetention', 'retention'],
    ['store/types/options.ts', 'StoreOptions'],
    ['engine/history/retention.ts', 'HistoryOptions', 'history'],
    ['codecs/definitions/table-types.ts', 'Quota', 'limits'],
  ],
  openStore: [
    ['store/types/options.ts', 'LogOptions'],
    ['store/types/options.ts', 'OpenOptions'],
    ['store/standby/standby-options.ts', 'StandbyOptions', 'standby'],
  ],
  fileLog: [['storage/file/file-log.ts', 'FileLogOptions']],
  'Every shared log': [['storage/blocks/shared-log.ts', 'SharedLogOptions']],
  postgresLog: [['storage/postgres/postgres-options.ts', 'PostgresOptions']],
  etcdLog: [
    ['storage/etcd/etcd-client.ts', 'EtcdConnection'],
    ['storage/etcd/etcd-block-store.ts', 'EtcdOptions'],
  ],
  jetstreamLog: [
    ['storage/jetstream/nats-client.ts', 'NatsOptions'],
    ['storage/jetstream/jetstream-options.ts', 'JetStreamOptions'],
  ],
  openStores: [['tenants/stores-types.ts', 'StoresOptions']],
  fileLogs: [['tenants/folders/file-logs.ts', 'FileLogsOptions']],
  postgresLogs: [['tenants/postgres/postgres-logs.ts', 'PostgresLogsOptions']],
  serve: [
    ['web/server/access/access-options.ts', 'AccessOptions'],
    ['web/server/options.ts', 'ServeOptions'],
    ['commands/command-types.ts', 'RecordingOptions', 'record'],
  ],
  'Serving many stores or a node': [['web/server/tenants/stores-options.ts', 'ServeStoresOptions']],
  'Limits of a server': [['web/server/limits.ts', 'ServerLimits']],
  runServer: [['tools/lifecycle/server-types.ts', 'RunServerOptions']],
  deployedCodeVersion: [['tools/lifecycle/deployed-code-version.ts', 'DeployedCodeOptions']],
  connect: [['web/client/client-types.ts', 'ConnectOptions']],
  openNode: [
    ['fsm/node/node-types.ts', 'NodeOptions'],
    ['fsm/node/node-types.ts', 'Release'],
  ],
  Raft: [['fsm/raft/raft-options.ts', 'RaftOptions']],
  createFsm: [['fsm/fsm-options.ts', 'FsmOptions']],
  mirror: [['tools/mirror/mirror-types.ts', 'MirrorOptions']],
  'Backups in S3': [
    ['storage/s3/s3-options.ts', 'BucketOptions'],
    ['storage/s3/s3-options.ts', 'BackupRetentionOptions'],
    ['storage/s3/s3-options.ts', 'BackupScheduleOptions'],
    ['tools/s3/backup-options.ts', 'FolderOptions'],
    ['tools/s3/backup-options.ts', 'UploadOptions'],
    ['tools/s3/backup-options.ts', 'BackupOptions'],
  ],
  claimedLog: [['storage/s3/claims/claimed-log.ts', 'ClaimedLogOptions']],
  restoreBackup: [
    ['tools/s3/restore-backup.ts', 'DownloadOptions'],
    ['storage/file/backup/folder-backups.ts', 'RestoreBackupOptions'],
  ],
  Effect: [
    ['changes/effects/effect-types.ts', 'EffectOptions'],
    ['changes/effects/effect-types.ts', 'EffectRetry', 'retry'],
  ],
};

/** The value in "Default: 10." or in "Default: false, because …". */
const DEFAULT = /Default: (.+?)(?:\.(?: |$)|, (?:because|so|which|about) )/;

const page = readFileSync(join(root, 'docs/reference/options.md'), 'utf8');

/** The rows under each heading that has any, as "name: default". */
const listed = new Map(
  page.split(/^#+ /m).flatMap((section) => {
    const rows = [...section.matchAll(/^\| `([\w.]+)` +\| (.+?) +\|/gm)].map(([, name, value]) => `${name}: ${value}`);
    return rows.length === 0 ? [] : [[section.split('\n')[0]!.replaceAll('`', ''), rows] as const];
  }),
);

function read([path, name]: Declared) {
  const file = parse({ path, text: readFileSync(join(root, 'src', path), 'utf8') });
  const node = file.nodes.find((one) => one.type === 'TSInterfaceDeclaration' && (one['id'] as Node)['name'] === name)!;
  const body = node['body'] as Node;
  const docOf = ({ start }: Node): string => {
    const comment = file.comments.find(({ end }) => end <= start && file.text.slice(end, start).trim() === '');
    return docText(comment?.text ?? '').replaceAll(/\s+/g, ' ');
  };
  return { members: body['body'] as Node[], docOf, heading: file.text.slice(node.start, body.start) };
}

/** The options of an interface, as "name: default". */
function optionsOf(declared: Declared): string[] {
  const { members, docOf } = read(declared);
  const rowsOf = (member: Node, within: string | undefined): string[] => {
    const name = [within ?? [], (member['key'] as Node)['name'] as string].flat().join('.');
    const value = DEFAULT.exec(docOf(member))?.[1] ?? (member['optional'] ? 'no "Default: …" in TSDoc' : 'required');
    const type = (member['typeAnnotation'] as Node)['typeAnnotation'] as Node;
    const nested = ((type['members'] ?? []) as Node[]).filter((one) => DEFAULT.test(docOf(one)));
    return [`${name}: ${value}`, ...nested.flatMap((one) => rowsOf(one, name))];
  };
  return members.flatMap((member) => rowsOf(member, declared[2]));
}

it.each(Object.entries(TABLES))('lists the options and defaults that the code has: %s', (heading, interfaces) => {
  const rows = interfaces.flatMap(optionsOf);
  expect(listed.get(heading)?.toSorted()).toEqual(rows.toSorted());
});

it('has no table that is not compared with the code', () => {
  expect([...listed.keys()]).toEqual(Object.keys(TABLES));
});

it('compares every interface from which options are inherited', () => {
  const all = Object.values(TABLES).flat();
  const inherited = all.flatMap((one) => read(one).heading.match(/\b[A-Z]\w*(Options|Limits|Connection)\b/g) ?? []);
  expect(inherited.filter((base) => !all.some(([, name]) => name === base))).toEqual([]);
});
