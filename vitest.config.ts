import { playwright } from '@vitest/browser-playwright';
import { defineConfig, type TestProjectConfiguration } from 'vitest/config';

import { entryAliases } from './test/support/repository/repository.js';
import { compiledSources } from './test/support/setup/compile-sources.js';
import { LongestFirst } from './test/support/setup/longest-first.js';
import { portableTests } from './test/support/setup/portable-tests.js';

/** How many times the usual number of runs each property gets: `MEMOIR_RUNS=1000` is ten times 100. */
const effort = Math.max(1, Number(process.env['MEMOIR_RUNS'] ?? 100) / 100);

/** Whether each property test has the same seed every time: see test/support/setup/runs.ts. */
const hasUsualSeed = (process.env['MEMOIR_RUNS'] ?? process.env['MEMOIR_SEED']) === undefined;

/** Test files that take seconds. */
const slow = ['{test,cli/test}/**/*.slow.test.ts'];

/** Slow tests that measure the memory, the stack or the timers of their process, and so need one of their own. */
const isolated = [
  'test/unit/codecs/bytes/forged-bytes.slow.test.ts',
  'test/unit/changes/consumers/consume.slow.test.ts',
  'test/unit/constraints/expiry/expiry-timer.slow.test.ts',
  'test/unit/changes/subscriptions/delivery/acknowledgements.slow.test.ts',
  'test/unit/fsm/node/node-host.slow.test.ts',
  'test/unit/fsm/watch.slow.test.ts',
  'test/unit/core/history-limit.slow.test.ts', // all stores of a process share the room
  'test/unit/platform/async/settles-within.slow.test.ts',
  'test/unit/platform/runtime/stack-guard.slow.test.ts',
  'test/unit/store/projected/projected-store-rows.slow.test.ts',
  'test/unit/store/shared-store-faults.slow.test.ts', // abandons stores
  'test/unit/store/sharing/shared-writer.slow.test.ts',
  'test/unit/tools/testing/fsm-contract.slow.test.ts', // needs the default settings of fast-check
  'test/unit/web/server/commands/answers.slow.test.ts',
  'test/unit/web/server/logins.slow.test.ts',
];

/** Integration tests that need Vitest's loader, to reload or mock modules, or a process of their own. */
const reloading = [
  'test/integration/fsm/raft/close.test.ts',
  'test/integration/two-copies.test.ts',
  'test/integration/storage/file/blocking-writes.test.ts',
];

/** Integration tests of what differs between Chromium, Firefox and WebKit. */
const webdriver = ['test/integration/browsers/*.test.ts'];

/** Integration tests that have projects of their own, since they need a browser or a broker. */
const otherHosts = ['test/integration/{in-chromium,kafka}/**'];

/** Tests of avsc, which needs a Buffer and generates code, and those that use ajv, which generates code, too. */
const generating = ['**/*-avro.property.test.ts', '**/openapi.test.ts', '**/file/lock-watcher.test.ts'];

/** Chromium has the same JavaScript engine as Node, so what matters is the platform and the bytes. */
const browserTests = [
  'test/unit/codecs',
  ...'changes codecs commands constraints corrections history releases snapshots store'
    .split(' ')
    .map((folder) => `test/random/property/${folder}`),
].flatMap(portableTests);

const unitTests = ['test/unit/**/*.test.ts'];
const propertyTests = ['test/random/property/**/*.test.ts'];
const cliTests = ['cli/{test,starter}/**/*.test.ts'];

type Options = NonNullable<Exclude<TestProjectConfiguration, string | Function | Promise<unknown>>['test']>;

/** Has all settings itself: `extends` would run this file again for each project, which takes seconds. */
const project = (name: string, options: Options) => ({
  resolve: { alias: entryAliases() },
  // found while a browser is already running tests, a dependency would reload the page
  optimizeDeps: {
    include: [
      'arktype',
      'fast-check',
      'fp-ts',
      'io-ts',
      'react',
      'react-dom',
      'react-dom/client',
      'react-dom/server',
      'rxjs',
      'valibot',
      'zod',
      'zod-4.0',
      'zod/mini',
      'zod/v3',
    ],
  },
  test: {
    name,
    include: [],
    // Projects, and later runs, share the files that Vite has transformed.
    fsModuleCache: true,
    // A busy machine can stop a process for more than a second, which is the usual limit.
    expect: { poll: { interval: 10, timeout: 8_000 } },
    ...options,
  },
});

/** A project that loads and runs the sources faster, but can neither watch them nor mock what they import. */
const compiled = (name: string, { globalSetup = [], ...options }: Options) => ({
  ...project(name, { ...options, globalSetup: ['test/support/setup/compile-sources.ts', globalSetup].flat() }),
  plugins: [compiledSources()],
});

const inChromium = (): NonNullable<Options['browser']> => ({
  enabled: true,
  headless: true,
  screenshotFailures: false,
  provider: playwright({
    launchOptions: {
      executablePath: process.env['CHROMIUM'] ?? '/usr/bin/chromium',
      args: ['--no-sandbox', '--disable-gpu', '--disable-quic', '--disable-background-networking'],
    },
  }),
  instances: [{ browser: 'chromium' }],
});

export default defineConfig({
  test: {
    maxWorkers: 2,
    globalSetup: ['test/support/setup/programs-folder.ts'], // once for all projects
    // Elsewhere, Vitest has the times of earlier runs, and a sequencer would override `--sequence.shuffle.files`.
    sequence: process.env['CI'] === undefined ? {} : { sequencer: LongestFirst },
    // For `npm run coverage`. Only the `compiled` projects count, and source maps lead back to `src`.
    coverage: {
      provider: 'custom',
      customProviderModule: 'test/support/setup/coverage-provider.ts',
      include: ['.compiled/**/*.js'],
      reporter: ['text-summary', 'json', ['html-spa', { skipEmpty: true }]],
      reportOnFailure: true,
    },
    projects: [
      // The three projects after this one in the same processes: each new process takes seconds to load the sources.
      compiled('quick', {
        include: [...unitTests, ...propertyTests, ...cliTests],
        exclude: slow,
        isolate: false,
        globalSetup: ['test/support/setup/build-inspector-page.ts'],
        setupFiles: [
          'test/support/setup/runs.ts',
          'test/support/setup/check-stores.ts',
          'test/support/setup/check-waits.ts',
          'test/support/setup/check-warnings.ts',
        ],
        testTimeout: 60_000 * effort,
      }),
      project('unit', {
        include: unitTests,
        exclude: slow,
        isolate: false,
        setupFiles: ['check-stores', 'check-waits', 'check-warnings'].map((name) => `test/support/setup/${name}.ts`),
        testTimeout: 10_000,
      }),
      compiled('slow', {
        include: slow,
        exclude: isolated,
        isolate: false,
        globalSetup: ['test/support/setup/build-inspector-page.ts'],
        setupFiles: ['check-stores', 'stop-waits', 'check-warnings'].map((name) => `test/support/setup/${name}.ts`),
        testTimeout: 240_000, // only to end a test that hangs: a busy machine takes five times as long
        hookTimeout: 60_000, // large stores take long to check
      }),
      compiled('isolated', {
        include: isolated,
        setupFiles: ['test/support/setup/check-stores.ts', 'test/support/setup/check-warnings.ts'],
        testTimeout: 240_000,
        hookTimeout: 60_000,
      }),
      project('property', {
        include: propertyTests,
        isolate: false,
        setupFiles: [
          'test/support/setup/runs.ts',
          'test/support/setup/check-stores.ts',
          'test/support/setup/check-waits.ts',
          'test/support/setup/check-warnings.ts',
        ],
        testTimeout: 60_000 * effort,
      }),
      project('cli', {
        include: cliTests,
        exclude: slow,
        isolate: false,
        globalSetup: ['test/support/setup/build-inspector-page.ts'],
        testTimeout: 10_000,
      }),
      project('types', {
        typecheck: {
          enabled: true,
          only: true,
          include: ['test/unit/types/**/*.test-d.ts'],
          tsconfig: 'test/unit/types/tsconfig.json',
        },
      }),
      compiled('csp', {
        include: ['test/unit', 'test/random/property'].flatMap(portableTests),
        exclude: [...slow, ...generating],
        isolate: false,
        setupFiles: ['no-code-generation', 'runs', 'check-stores', 'check-waits', 'check-warnings'].map(
          (name) => `test/support/setup/${name}.ts`,
        ),
        env: hasUsualSeed ? { MEMOIR_SEED: '2' } : {}, // other cases than those of the project `property`
        pool: 'forks', // worker threads refuse V8's flags
        execArgv: ['--disallow-code-generation-from-strings'],
        testTimeout: 60_000 * effort,
      }),
      project('browser', {
        include: [...browserTests, 'test/integration/in-chromium/*.test.ts'],
        exclude: [...slow, ...generating],
        isolate: false,
        setupFiles: ['test/support/setup/runs.ts', 'test/support/setup/check-stores.ts'],
        testTimeout: 120_000,
        browser: inChromium(),
      }),
      project('quota', {
        include: ['test/integration/in-chromium/quota/*.test.ts'],
        testTimeout: 120_000,
        browser: inChromium(),
      }),
      compiled('integration', {
        include: ['test/integration/**/*.test.ts'],
        exclude: [...reloading, ...webdriver, ...otherHosts],
        isolate: false,
        globalSetup: ['test/support/setup/build-inspector-page.ts', 'test/support/setup/start-postgres.ts'],
        setupFiles: ['test/support/setup/check-stores.ts', 'test/support/setup/stop-waits.ts'],
        testTimeout: 240_000,
        hookTimeout: 120_000, // hooks start servers
      }),
      compiled('webdriver', { include: webdriver, testTimeout: 60_000 }),
      project('reloading', {
        include: reloading,
        setupFiles: ['test/support/setup/check-stores.ts'],
        testTimeout: 60_000,
      }),
      project('site', {
        include: ['test/package/site/*.test.ts'],
        globalSetup: ['test/package/site/build.ts'],
        testTimeout: 240_000,
        hookTimeout: 120_000,
      }),
      project('nextjs', {
        include: ['test/package/nextjs/*.test.ts'],
        globalSetup: ['test/package/nextjs/build.ts'],
        testTimeout: 240_000,
        hookTimeout: 60_000,
      }),
      project('kafka', {
        include: ['test/integration/kafka/*.test.ts'],
        globalSetup: ['test/integration/kafka/install.ts'],
        testTimeout: 600_000, // only to end a test that hangs
        hookTimeout: 60_000,
      }),
      // Without the aliases, which lead to the sources.
      {
        test: {
          name: 'cluster',
          include: ['test/package/cluster/*.test.ts'],
          globalSetup: ['test/package/cluster/install.ts'],
          hookTimeout: 120_000, // hooks stop servers
          testTimeout: 600_000, // only to end a test that hangs
        },
      },
      {
        test: {
          name: 'mixed',
          include: ['test/compatibility/previous-release/mixed/*.test.ts'],
          globalSetup: ['test/compatibility/previous-release/mixed/install.ts', 'test/support/setup/start-postgres.ts'],
          hookTimeout: 120_000,
          testTimeout: 600_000,
        },
      },
      {
        test: {
          name: 'previous',
          include: ['test/compatibility/previous-release/*.test.ts'],
          hookTimeout: 600_000,
          testTimeout: 600_000,
        },
      },
      {
        test: {
          name: 'containers',
          include: ['test/package/containers/*.test.ts'],
          globalSetup: ['test/package/containers/pack.ts'],
          hookTimeout: 1_200_000, // hooks install packages and build images
          testTimeout: 900_000,
        },
      },
      {
        test: {
          name: 'release',
          include: ['test/package/release/*.test.ts'],
          hookTimeout: 600_000,
          testTimeout: 600_000,
        },
      },
      compiled('structures', {
        include: ['test/random/{structures,crashes,simulations}/**/*.test.ts'],
        isolate: false,
        setupFiles: ['test/support/setup/check-stores.ts', 'test/support/setup/stop-waits.ts'],
        testTimeout: 240_000,
      }),
      compiled('model', {
        include: ['test/random/model/**/*.test.ts'],
        testTimeout: 0, // each step of a program has a time limit
      }),
      compiled('differential', {
        include: ['test/random/differential/**/*.test.ts'],
        globalSetup: ['test/random/differential/build.ts'],
        setupFiles: ['test/support/setup/runs.ts', 'test/support/setup/check-stores.ts'],
        testTimeout: 120_000 * effort,
      }),
    ],
  },
});
