import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { CreateBucketCommand, DeleteObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';

import { freePorts } from './database-cluster.js';

const READY_MS = 90_000;
const REGION = 'us-east-1';
const KEYS = { accessKeyId: 'memoir', secretAccessKey: 'secret-key' };
const SERVICES = ['s3', 'master', 'volume', 'filer'];
/** Where `.ci/run` installs SeaweedFS. */
const INSTALLED = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'memoir-ci', 'seaweedfs', 'bin');

/**
 * SeaweedFS on loopback, with one empty bucket; or MinIO, if MEMOIR_MINIO is the path of its program. It starts slowly,
 * so share it, with a prefix for each test.
 */
export class S3Server {
  readonly bucket = 'backups';
  readonly port: number;
  readonly endpoint: string;
  /** Every client needs these variables. Without them, it would look for credentials and connect to AWS. */
  readonly env: Readonly<Record<string, string>>;
  readonly client: S3Client;
  readonly #dir = fs.mkdtempSync(join(tmpdir(), 'memoir-s3-'));
  /** SeaweedFS 4.18 has no flag that moves these. */
  #sockets: readonly string[] = [];
  #child: ChildProcess | undefined;
  /** A test run that ends early must not leave servers behind. */
  readonly #killNow = (): void => void this.#child?.kill('SIGKILL');

  private constructor(port: number) {
    this.port = port;
    // With an IP address as the endpoint, the client puts the bucket in the path.
    this.endpoint = `http://127.0.0.1:${port}`;
    this.env = {
      AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
      AWS_REGION: REGION,
      AWS_ENDPOINT_URL: this.endpoint,
      AWS_EC2_METADATA_DISABLED: 'true',
      // These files do not exist, so the developer's own settings do not apply.
      AWS_CONFIG_FILE: join(this.#dir, 'no-config'),
      AWS_SHARED_CREDENTIALS_FILE: join(this.#dir, 'no-credentials'),
    };
    for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
    Object.assign(process.env, this.env);
    this.client = new S3Client({ endpoint: this.endpoint, region: REGION, credentials: { ...KEYS } });
    process.on('exit', this.#killNow);
  }

  /** Resolves when the bucket accepts objects. Replaces the `AWS_` variables of this process by `env`. */
  static async start(): Promise<S3Server> {
    const ports = await freePorts(2 * SERVICES.length);
    const server = new S3Server(ports[0]!);
    try {
      const minio = process.env['MEMOIR_MINIO'];
      await (minio === undefined ? server.#launchSeaweed(ports) : server.#launchMinio(minio));
      await server.#createBucket();
      return server;
    } catch (error) {
      await server.stop();
      throw error;
    }
  }

  url(prefix: string): string {
    return `s3://${this.bucket}/${prefix}`;
  }

  async stop(): Promise<void> {
    this.client.destroy();
    if (this.#child?.kill('SIGKILL') === true) await once(this.#child, 'exit');
    process.off('exit', this.#killNow);
    for (const path of [this.#dir, ...this.#sockets]) fs.rmSync(path, { recursive: true, force: true, maxRetries: 5 });
  }

  #launchMinio(program: string): Promise<void> {
    const keys = { MINIO_ROOT_USER: KEYS.accessKeyId, MINIO_ROOT_PASSWORD: KEYS.secretAccessKey };
    const args = ['server', '--address', `127.0.0.1:${this.port}`, join(this.#dir, 'objects')];
    return this.#spawn(program, args, { ...keys, MINIO_BROWSER: 'off', MINIO_UPDATE: 'off' });
  }

  async #launchSeaweed(ports: readonly number[]): Promise<void> {
    const dir = this.#dir;
    const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }];
    const identities = [{ name: 'memoir', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
    fs.writeFileSync(join(dir, 's3.json'), JSON.stringify({ identities }));
    const flags = [
      ['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false', '-master.peers=none'],
      [`-dir=${dir}`, '-volume.max=100', '-volume.minFreeSpace=0', '-master.volumeSizeLimitMB=1024'],
      ['-s3', `-s3.config=${dir}/s3.json`, '-s3.port.iceberg=0'],
      [`-s3.localSocket=${dir}/s3.sock`, `-filer.localSocket=${dir}/filer.sock`],
      ...SERVICES.map((name, i) => [`-${name}.port=${ports[2 * i]}`, `-${name}.port.grpc=${ports[2 * i + 1]}`]),
    ];
    await this.#spawn('weed', ['server', ...flags.flat()]).catch((cause: unknown) => {
      throw new Error('weed is not installed: install seaweedfs from conda-forge, as .ci/run does', { cause });
    });
    this.#sockets = SERVICES.map((name, i) => `/tmp/seaweedfs-${name}-grpc-${ports[2 * i + 1]}.sock`);
  }

  async #spawn(program: string, args: readonly string[], variables = {}): Promise<void> {
    const dir = this.#dir;
    const env = { PATH: [INSTALLED, process.env['PATH']].join(delimiter), HOME: dir, TMPDIR: dir, ...variables };
    const log = fs.openSync(join(dir, 'output.log'), 'a');
    const child = spawn(program, args, { cwd: dir, env, stdio: ['ignore', log, log] });
    fs.closeSync(log);
    await once(child, 'spawn');
    this.#child = child;
  }

  async #createBucket(): Promise<void> {
    const probe = { Bucket: this.bucket, Key: 'ready' };
    await this.#retry(() => this.client.send(new CreateBucketCommand({ Bucket: this.bucket })));
    await this.#retry(() => this.client.send(new PutObjectCommand({ ...probe, Body: 'ready' })));
    await this.client.send(new DeleteObjectCommand(probe));
  }

  async #retry(request: () => Promise<unknown>): Promise<void> {
    for (const end = Date.now() + READY_MS; ; await sleep(100)) {
      try {
        await request();
        return;
      } catch (cause) {
        if (Date.now() < end && this.#child?.exitCode === null) continue;
        const output = fs.readFileSync(join(this.#dir, 'output.log'), 'utf8').slice(-2000);
        throw new Error(`the S3 server is not ready:\n${output}`, { cause });
      }
    }
  }
}
