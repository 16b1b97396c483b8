export interface Difference {
  /** The name of a test or an example, as `npm run test:previous` prints it after `BROKEN`. */
  readonly name: string;
  readonly reason: string;
}

export interface PreviousRelease {
  readonly commit: string;
  /** The projects of its vitest.config.ts that have tests of the public API. */
  readonly projects: readonly string[];
  /** Its newest edition, if it has one. */
  readonly edition?: 2027 | 2027.1;
  /** What fails on purpose with the current package. If users must act, docs/versions/upgrading.md says how. */
  readonly differences: readonly Difference[];
}

const PROJECTS = ['types', 'quick', 'slow', 'browser', 'quota', 'integration', 'nextjs', 'cluster'];

const RETENTION_WARNING: Difference = {
  name:
    'test/unit/store/projected/projected-store-rows.slow.test.ts > ' +
    'a projection built from rows > parks batches of a durable log that it cannot fold',
  reason: 'It counts the calls of onError, which also gets the warning ProjectionNotRetained.',
};

const NEW_METRICS: Difference = {
  name: 'test/unit/examples/grafana.test.ts > docs/operate/monitor.md lists every metric',
  reason: "That release's manual lacks the new metrics.",
};

const IMPORT_RESULT: readonly Difference[] = ['folders', 'PostgreSQL'].map((place) => ({
  name:
    `test/integration/tenants/managing.test.ts > managing stores in ${place} > ` +
    'exports a store in use, and imports all of it or its history up to a moment',
  reason: 'It compares the whole result of `import`, which also has `head` and `lastBatchAt`.',
}));

const refoldedSource = (folder: string): Difference => ({
  name:
    `test/unit/${folder}/definition/projection.test.ts > projections of a store on a log > ` +
    'are built from the log when they are added, and rebuilt when their version changes',
  reason: 'It expects the wrong total of a projection that was built from the logged rows of its source.',
});

const PRIVATE_RECOVERY: Difference = {
  name: 'test/cluster/upgrade.test.ts > recovers a folder of 0.5, and refuses the old majority, upgraded or not',
  reason: 'It imports `recoverRaft`, which is not public. The stage `cluster` runs the same test.',
};

const STARTER_TEXT: Difference = {
  name:
    'test/cluster/starter.test.ts > ' +
    'goes through a handler fix, a new field and a rollback under load, with no failed command',
  reason:
    "It inserts code before the first export of the starter's schema, but `memoir init` writes the current starter, " +
    'which exports `edition` first. The stage `deploys` runs the same test.',
};

const EDITION_MESSAGE: readonly Difference[] = ['memoir/core', 'memoir'].flatMap((entry) =>
  ['2026', '2028', '"2027"', 'null'].map((edition) => ({
    name: `test/unit/core/edition.test.ts > the edition of a store of ${entry} > is refused if it is ${edition}`,
    reason: 'It compares the message of the error, which also names the edition 2027.1.',
  })),
);

const SECOND_SUBSCRIPTION: readonly Difference[] = [
  ...[
    'writes in the same batch, and supports asOf: keyed',
    'writes in the same batch, and supports asOf: seeded',
    'subscribes once for each later batch with input, and for no other',
  ].map((name) => `in-transactions.test.ts > a pipeline in \`projections\`, in development > ${name}`),
  ...[
    'in development > gets changes and then events with their batch, once, in one subscription',
    'in development > resumes from a snapshot with a keyed scan',
    'in development > resumes from a snapshot with a seeded scan',
    'subscribes again > after a restore',
    'subscribes again > to recompute the batches before its snapshot for a dependent projection',
  ].map((name) => `pipeline.test.ts > a pipeline ${name}`),
].map((name) => ({
  name: `test/unit/projections/pipelines/${name}`,
  reason: 'It counts subscriptions or calls of `tap`. In development, a pipeline has a second subscription (ADR 131).',
}));

const EARLIER_CODEC_WARNING: Difference = {
  name:
    'test/unit/features/schema-changes/codec-check.slow.test.ts > a codec that has changed > ' +
    'is reported for the last of many rows, after opening if it stays',
  reason: 'It expects CodecChanged only after the opening, which checks all rows with custom codecs.',
};

const SINCE_0_11: readonly Difference[] = [PRIVATE_RECOVERY, ...SECOND_SUBSCRIPTION, EARLIER_CODEC_WARNING];

const SINCE_0_10: readonly Difference[] = [
  ...SECOND_SUBSCRIPTION,
  EARLIER_CODEC_WARNING,
  PRIVATE_RECOVERY,
  { ...NEW_METRICS, name: 'test/unit/examples/grafana.test.ts > docs/reference/metrics.md lists every metric' },
  {
    name:
      'test/unit/features/schema-changes/codec-check.slow.test.ts > a codec that has changed > ' +
      'is reported for the table of a projection, until its version is raised',
    reason:
      'It counts the calls of onError, which also gets FoldChanged for the rows that the new codec reads wrongly.',
  },
];

const SINCE_0_9: readonly Difference[] = [
  ...SECOND_SUBSCRIPTION,
  EARLIER_CODEC_WARNING,
  PRIVATE_RECOVERY,
  NEW_METRICS,
  ...EDITION_MESSAGE,
  {
    name: 'test/cluster/deploys.test.ts',
    reason:
      "Its setup edits the text of that release's main.ts, but `memoir init` writes the current starter. " +
      '`npm run test:long -- deploys` deploys the starter of 0.9 with the current package.',
  },
];

const SINCE_0_8: readonly Difference[] = [PRIVATE_RECOVERY, NEW_METRICS, STARTER_TEXT];

const SINCE_0_7: readonly Difference[] = [
  ...SINCE_0_8,
  refoldedSource('projections'),
  ...[
    'serves its folder while the bucket is unavailable, and reports that the backup is late',
    'does not start on an empty folder while the bucket is unavailable',
    'stops if the bucket refuses its backup',
  ].map((title) => ({
    name: `test/cluster/lost-machine.test.ts > ${title}`,
    reason: "It expects the messages of that release's starter, but `memoir init` writes the current starter.",
  })),
];

const SINCE_0_6: readonly Difference[] = [
  refoldedSource('features/derived-tables'),
  RETENTION_WARNING,
  NEW_METRICS,
  {
    name:
      'test/unit/features/derived-tables/pipelines/pipeline.test.ts > ' +
      'a pipeline is refused > where batches can be rolled back or repeated',
    reason: 'It expects `projections` to refuse a pipeline (ADR 080).',
  },
  PRIVATE_RECOVERY,
];

const SINCE_0_5: readonly Difference[] = [
  refoldedSource('features/derived-tables'),
  ...IMPORT_RESULT,
  RETENTION_WARNING,
  ...[false, true].map((restarts) => ({
    name:
      'test/integration/fsm/raft/log.test.ts > compact > keeps a follower going whose answers were lost, ' +
      `with a restart: ${restarts}`,
    reason: "Its setup needs Raft's pipeline, which is off (ADR 073): a follower that does not answer gets no more.",
  })),
  NEW_METRICS,
  {
    name:
      'test/cluster/operations.test.ts > ' +
      'loses nothing while leaders die, a node is replaced, and two releases are rolled out',
    reason: "It expects a new node to lack the cluster's history, which the node copies from the leader (ADR 078).",
  },
];

/** By version. The first is the default. */
export const RELEASES: ReadonlyMap<string, PreviousRelease> = new Map([
  ['0.11', { commit: '41408cd7', projects: [...PROJECTS, 'webdriver'], edition: 2027.1, differences: SINCE_0_11 }],
  ['0.10', { commit: '5d8b234b', projects: [...PROJECTS, 'webdriver'], edition: 2027.1, differences: SINCE_0_10 }],
  ['0.9', { commit: '9458382b', projects: [...PROJECTS, 'webdriver'], edition: 2027, differences: SINCE_0_9 }],
  ['0.8', { commit: 'b1932b68', projects: [...PROJECTS, 'webdriver'], differences: SINCE_0_8 }],
  ['0.7', { commit: 'aea08c07', projects: [...PROJECTS, 'webdriver'], differences: SINCE_0_7 }],
  ['0.6', { commit: '6a2800aa', projects: [...PROJECTS, 'webdriver'], differences: SINCE_0_6 }],
  ['0.5', { commit: '7e9f0c6d', projects: PROJECTS, differences: SINCE_0_5 }],
]);

/** The release that MEMOIR_PREVIOUS names, or the default. */
export function chosenRelease(): PreviousRelease {
  const versions = [...RELEASES.keys()];
  const release = RELEASES.get(process.env['MEMOIR_PREVIOUS'] ?? versions[0]!);
  if (release === undefined) throw new Error(`MEMOIR_PREVIOUS must be one of: ${versions.join(' ')}`);
  return release;
}
