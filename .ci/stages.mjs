// The stages of the gate, for .ci/run and the workflow. See test/README.md#the-gate for what belongs where.
//
// A stage has these fields, of which only `about` and `steps` are required:
//
//   about    what `.ci/run list` prints.
//   budget   the seconds that it may take on two idle cores. A stage that takes longer is flagged, but passes.
//   covers   the beginnings of paths. `.ci/run changed` runs a subject stage if one of these, or a test file of the
//            stage, has changed. It runs all subject stages for a path that no stage covers, such as src/engine.
//   needs    functions of .ci/run that install or build something.
//   steps    each is a suite, a shell command with the functions of .ci/run, or a pair of these that run at once.
//
// A suite, such as `slow(...paths)`, owns the test files that begin with its paths. If several suites match a file, the
// longest path wins, so each file has one owner. A command that runs tests repeats them under other conditions.

const isSlow = (file) => file.endsWith('.slow.test.ts');

/** @param runner the beginning of the command @param projects of vitest.config.ts */
const suite =
  (runner, projects, { options = [], accepts = () => true } = {}) =>
  (...paths) => ({
    projects,
    paths,
    accepts,
    command: (files) => [runner, projects.join(' --project '), ...options, ...files].join(' '),
  });

/** What the full store adds to the core, besides projections. */
const FEATURES = ['snapshots', 'history', 'constraints', 'commands', 'changes', 'releases', 'corrections'].map(
  (folder) => `src/${folder}/`,
);

/** On two cores, for tests that often wait for a timer, a disk or a server. */
const WAITING = '--maxWorkers=3';

/** The README's command, which runs its whole project. */
const npmTest = (...paths) => ({
  projects: ['quick'],
  paths,
  accepts: (file) => !isSlow(file),
  command: () => 'counted test -s --',
});
const slow = suite('tests', ['slow', 'isolated'], { accepts: isSlow });
const types = suite('tests', ['types']);
const structures = suite('tests', ['structures']);
const integration = suite('MEMOIR_BROWSER=Chromium tests', ['integration', 'reloading'], {
  options: [WAITING],
});
const differential = suite('tests', ['differential']);
const modelsWithFewSeeds = suite('MEMOIR_FEW_SEEDS=true tests', ['model']);
const inChromium = suite('tests', ['browser', 'quota']);
const cluster = suite('tests', ['cluster']);
const inContainers = suite('tests', ['containers']);

/** For the default stages, with `npm ci` and the build. `check` runs alongside `package`. */
export const DEFAULT_BUDGET = 1200;

/** For every change. */
export const DEFAULT = {
  check: {
    about: 'the linters, also of the workflow and of the gate; formats, types and unused code',
    budget: 200,
    covers: ['.github/', '.oxfmtrc.json', '.oxlintrc.json', 'knip.json', 'test/integration/windows/'],
    needs: ['use_linters'],
    steps: [
      'fast_compilers',
      'step actionlint',
      'step shellcheck .ci/run',
      'step npm run -s lint',
      'step npm run -s format -- --check',
      'step npm run -s typecheck',
      'step npx knip',
    ],
  },
  package: {
    about: 'the build, the API report, the sizes of bundles, and the installed package on Node',
    budget: 200,
    covers: ['scripts/smoke/', 'test/package/api-report/'],
    steps: [
      'pack',
      'step npm run -s check:api',
      'step npm run -s check:bundles',
      'step npm run -s smoke -- "$tarball" --node-only',
    ],
  },
  quick: {
    about: 'npm start and npm test',
    budget: 200,
    steps: ['step npm start', npmTest('test/', 'cli/')],
  },
  manual: {
    about: 'the programs of the manual, and the tests of the public types',
    budget: 60,
    covers: ['docs/', 'README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md'],
    steps: [
      'fast_compilers',
      [
        slow(
          'test/unit/repository/docs.',
          'test/unit/repository/first-programs.',
          'test/unit/repository/gate.',
          'test/unit/examples/recipes.',
        ),
        types('test/unit/types/'),
      ],
    ],
  },
  models: {
    about: 'the models and the crashes on simulated disks, except for the four longest files',
    budget: 240,
    // Each has one long file, which would leave a core idle.
    steps: [[structures('test/random/crashes/'), modelsWithFewSeeds('test/random/model/')]],
  },
  deployments: {
    about: 'scenarios, golden files, killed processes, a page in Chromium, real Raft, a supervised deploy',
    budget: 240,
    needs: ['postgres', 's3_server', 'chromium', 'debian openssl', 'use_go'],
    steps: [
      'pack',
      integration(
        'test/integration/scenarios/scenarios.',
        'test/integration/docs/',
        'test/integration/examples/helpdesk-page.',
        // The golden files.
        'test/integration/fsm/golden-node.',
        'test/integration/store/golden.',
        'test/integration/store/release',
        // Killed processes.
        'test/integration/changes/effects/effect-crash.',
        'test/integration/storage/file/file-log-kill.',
        'test/integration/store/store-crash.',
      ),
      cluster('test/package/cluster/operations.', 'test/package/cluster/one-deploy.'),
    ],
  },
};

/** For a change of their subject. With the default stages, they are what the workflow runs for a pull request. */
export const SUBJECTS = {
  engine: {
    about: 'data structures against simple models, and the comparisons with go-memdb and SQLite',
    budget: 300,
    covers: ['src/query/', 'test/random/differential/', 'test/random/structures/'],
    needs: ['use_go'],
    steps: [
      slow('test/unit/engine/', 'test/unit/txn/', 'test/unit/platform/', 'test/random/property/engine/'),
      structures('test/random/structures/'),
      differential('test/random/differential/'),
    ],
  },
  codecs: {
    about: 'codecs, also in Chromium and without code generation; the cost of the types',
    budget: 200,
    covers: ['src/codecs/', 'src/query/', 'src/snapshots/', 'test/unit/codecs/', 'test/random/property/codecs/'],
    needs: ['chromium'],
    steps: [
      'fast_compilers',
      slow(
        'test/unit/codecs/',
        'test/random/property/codecs/',
        'test/unit/repository/type-budget.',
        'test/unit/repository/completions.',
      ),
      // The parts that generate code, and those that read and write bytes. The stage `hosts` runs the rest.
      `tests csp test/{unit,random/property}/codecs/{avro,json,shapes,values}/ test/unit/core/core-store \
        test/unit/{codecs/standard-schema/compile-zod,query/group-keys} \
        test/random/property/{codecs/generated-code,snapshots/ordered-rows,query/queries,store/selective-reads}`,
      `tests browser test/{unit,random/property}/codecs/{avro,bytes,json,keys,values}/ \
        test/random/property/{snapshots/snapshot,store/durable-store}`,
    ],
  },
  stores: {
    about: 'projections, erasure, the past, consumers and shared stores; tests that no other stage claims',
    budget: 400,
    covers: [
      'src/codecs/',
      ...FEATURES,
      'src/projections/',
      'src/storage/',
      'src/tools/testing/',
      'examples/recipes/jetstream.md',
    ],
    needs: ['servers'],
    // Also the files of a new folder.
    steps: [slow('test/'), integration('test/integration/')],
  },
  storage: {
    about: 'folders, also with a fault at each call; PostgreSQL, etcd, JetStream, SQLite, backups and S3',
    budget: 550,
    covers: [
      'src/snapshots/',
      'src/storage/',
      'src/tools/s3/',
      'docs/operate/backups.md',
      'examples/recipes/sqlite.md',
      'docs/storage/shared-log.md',
      'test/integration/sqlite/',
    ],
    needs: ['servers'],
    steps: [
      slow('test/unit/storage/'),
      structures(
        'test/random/crashes/storage/file/file-log-crash.',
        'test/random/crashes/storage/backups/interrupted-updates.',
        'test/random/crashes/store/merged-tail.',
      ),
      integration('test/integration/storage/', 'test/integration/log/', 'test/integration/sqlite/'),
    ],
  },
  tenants: {
    about: 'sets of stores, in folders and on PostgreSQL',
    budget: 200,
    covers: ['src/tenants/', 'src/releases/release-order/', 'src/storage/file/', 'src/storage/postgres/', 'cli/src/'],
    needs: ['servers'],
    steps: [integration('test/integration/tenants/')],
  },
  cluster: {
    about: 'nodes, the linters and tests of raftd, and the package on real Raft',
    budget: 400,
    covers: [
      'raftd/',
      'src/commands/',
      'src/corrections/erasure/',
      'src/snapshots/state-hashes/',
      'src/store/state-machines/',
      'src/fsm/',
      'src/tools/testing/',
      'src/web/server/cluster/',
      'cli/src/',
      'examples/recipes/lock-service.ts',
      'test/package/cluster/',
    ],
    needs: ['servers'],
    steps: [
      'pack',
      'check_go raftd',
      slow('test/unit/fsm/', 'test/random/property/fsm/', 'test/unit/tools/testing/'),
      structures('test/random/crashes/fsm/', 'test/random/simulations/fsm/', 'test/random/simulations/tools/'),
      integration('test/integration/fsm/'),
      "raftd_tests -run '^$'", // only compiles, which would take the processors from the nodes
      ['raftd_tests', cluster('test/package/cluster/')], // both mostly wait for elections
    ],
  },
  web: {
    about: "the server, the client, simulated tabs, a faulty network, and the browser's APIs",
    budget: 300,
    covers: [
      'src/commands/',
      'src/corrections/undo/',
      'src/query/',
      'src/storage/indexeddb/',
      'src/web/',
      'examples/recipes/python.md',
    ],
    needs: ['servers', 'chromium'],
    steps: [
      slow('test/unit/web/', 'test/random/property/web/'),
      structures('test/random/simulations/'),
      inChromium('test/integration/in-chromium/'),
      integration('test/integration/web/', 'test/integration/network/'),
    ],
  },
  operations: {
    about: 'the command line, the inspector, mirrors and metrics',
    budget: 200,
    covers: ['cli/src/', 'cli/test/support/', 'src/tools/'],
    needs: ['servers', 'chromium'],
    steps: [
      slow('cli/test/', 'test/unit/tools/', 'test/random/property/tools/'),
      integration('test/integration/cli/', 'test/integration/tools/'),
    ],
  },
  deploys: {
    about: 'both starters, supervised deploys, a lost machine, and a server without an operator',
    budget: 300,
    covers: [
      'cli/src/',
      'cli/starter/',
      'src/storage/s3/',
      'src/tools/lifecycle/',
      'src/tools/s3/',
      'docs/operate/supervisor.md',
      'test/package/cluster/',
    ],
    needs: ['servers', 'use_compose'],
    steps: [
      'pack',
      integration('test/integration/starter-soak.', 'test/integration/starter-compose.'),
      cluster(
        'test/package/cluster/deploys.',
        'test/package/cluster/lost-machine.',
        'test/package/cluster/missing-volume.',
        'test/package/cluster/restarts.',
        'test/package/cluster/starter.',
        'test/package/cluster/unattended.',
      ),
    ],
  },
  examples: {
    about: 'the examples and the web tutorial',
    budget: 300,
    covers: [
      'examples/',
      'bench/',
      'cli/starter/',
      'docs/start/',
      'docs/web/web-application.md',
      'docs/data/develop.md',
    ],
    needs: ['servers', 'chromium'],
    steps: [
      slow('test/unit/examples/', 'test/unit/bench/', 'test/unit/docs/'),
      integration('test/integration/examples/', 'test/integration/bench/'),
      'step npm run -s example:helpdesk',
      'step npm run -s example:raft',
      'step npm run -s example:cluster',
      'step npm run -s example:cluster postgres',
    ],
  },
  seeds: {
    about: 'the models of nodes and releases; the usual seeds of those that the stage models runs with fewer',
    budget: 400,
    covers: [...FEATURES, 'src/fsm/', 'src/projections/', 'src/tenants/', 'test/random/model/'],
    // These models call `seedCount`. The others need all their seeds to reach their rare cases, or have few.
    steps: [
      suite('tests', ['model'])('test/random/model/nodes/', 'test/random/model/releases/releases.'),
      'tests model test/random/model/{chains/,releases/folds,releases/sets/,writers/}',
    ],
  },
};

/** Other hosts and tools, and the previous release. */
export const NIGHTLY = {
  hosts: {
    about: 'Firefox and WebKit; all of csp and browser',
    needs: ['browsers'],
    steps: [
      'pack',
      suite('tests', ['webdriver'])('test/integration/browsers/'),
      'tests integration examples/tutorial',
      'tests csp',
      'tests browser test/{unit,random/property}/',
    ],
  },
  tools: {
    about: 'the whole smoke test, with Jest, Bun, Deno, npm and pnpm; Next.js; a release; publint and attw',
    covers: ['scripts/release/'],
    needs: ['chromium', 'debian openssl', 'use_go'],
    steps: [
      'pack',
      'step npm run -s smoke -- "$tarball"',
      suite('tests', ['nextjs'])('test/package/nextjs/'),
      'step npm run -s release',
      suite('tests', ['release'])('test/package/release/'),
      'step npm run -s check:package',
    ],
  },
  site: {
    about: 'the build of the site, and its tests',
    covers: ['site/'],
    needs: ['chromium'],
    steps: ['step npm run -s docs:check', suite('tests', ['site'])('test/package/site/')], // the project builds the site
  },
  benchmarks: {
    about: 'a short run of each benchmark and of the soak test, and the linters of the other Go modules',
    needs: ['use_go', 'debian valgrind'],
    steps: [
      'smoke_bench soak',
      'smoke_bench sizes',
      'smoke_bench instructions',
      `for module in $(git ls-files '*/go.mod' ':!raftd'); do check_go "$(dirname "$module")"; done`,
      'smoke_bench',
      'smoke_bench peers --lockstep',
    ],
  },
  kafka: {
    about: "the Kafka recipe, on a broker and Debezium's JDBC sink from Maven Central",
    covers: ['test/integration/kafka/'],
    needs: ['debian kcat postgresql', 'conda java-25 openjdk=25 maven'],
    steps: [
      'PATH=$PATH:$TOOLS/java-25/bin', // for a machine without Java or Maven; Debian 12 has only Java 17
      suite('tests', ['kafka'])('test/integration/kafka/'),
    ],
  },
  databases: {
    about: 'the scenarios and the fault tests on etcd 3.7 and NATS 2.15, which it builds from their Go modules',
    needs: ['servers', 'use_newest_databases'],
    steps: [
      `MEMOIR_SCENARIOS=databases tests integration ${WAITING} \
        test/integration/storage/{etcd/,jetstream/,restored-database,slow-link} \
        test/integration/store/{shared-store,failed-rebuilds} test/integration/scenarios/scenarios \
        test/integration/changes/{consumers/leased-consumers,subscriptions/jetstream-recipe}`,
    ],
  },
  previous: {
    about: 'the previous release against the new package, and alongside it',
    covers: ['test/compatibility/previous-release/'],
    needs: ['servers'],
    steps: [
      'pack',
      suite('tests', ['previous'])('test/compatibility/previous-release/'),
      suite('tests', ['mixed'])('test/compatibility/previous-release/mixed/'),
    ],
  },
};

/** Also nightly. They need root, to create namespaces and a cgroup, so the workflow gives them a job of their own. */
export const PRIVILEGED = {
  images: {
    about: 'both Dockerfiles on a local base image: as their user, with a read-only /tmp, and as three nodes',
    covers: ['test/package/containers/'],
    needs: ['namespaces', 'debian buildah curl iproute2 openssl procps', 'use_debian_root', 'use_go', 'use_compose'],
    steps: ['pack', inContainers('test/package/containers/images.')],
  },
  systemd: {
    about: "the starter's units in a container: a deploy, a rollback, kills, reboots, a missing volume and restores",
    covers: ['test/package/containers/'],
    needs: ['namespaces', 'debian curl iproute2 procps systemd-container', 'use_debian_root'],
    steps: ['pack', inContainers('test/package/containers/systemd.')],
  },
};

export const STAGES = { ...DEFAULT, ...SUBJECTS, ...NIGHTLY, ...PRIVILEGED };
