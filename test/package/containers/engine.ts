// Builds and runs images with buildah, which needs no daemon. With the isolation `chroot`, a command gets a mount
// namespace and the image's user, but is not process 1: see buildah-run(1).
import { join } from 'node:path';

import { expect, onTestFinished } from 'vitest';

import { shell, type Variables } from '../cluster/starter/project.js';
import { root } from '../../support/repository/repository.js';
import { copyDebian } from './debian.js';
import { PATIENTLY, quoted, type Result, type Sandbox } from './sandbox.js';

/** The names in the Dockerfiles. With a local image of each name, nothing is pulled. */
const BASES = ['node:26-slim', 'golang:1.27'];
const PATH = '/usr/local/go/bin:/usr/local/bin:/usr/sbin:/usr/bin';

/** The hosts, each with a network namespace on a bridge in the sandbox. */
export const ADDRESSES = { single: '10.0.0.9', 'tasks-0': '10.0.0.10', 'tasks-1': '10.0.0.11', 'tasks-2': '10.0.0.12' };
export type Host = keyof typeof ADDRESSES;

export class Engine {
  readonly sandbox: Sandbox;
  readonly dir: string;
  readonly buildah: string;

  constructor(sandbox: Sandbox, dir: string) {
    this.sandbox = sandbox;
    this.dir = dir;
    // The sandbox's /run is a tmpfs. An overlay works on that even if this machine's folders are overlays themselves.
    const storage = '--storage-driver overlay --root /run/images --runroot /run/containers';
    this.buildah = `env BUILDAH_ISOLATION=chroot TMPDIR=${dir} buildah ${storage}`;
  }

  async createNetwork(): Promise<void> {
    await this.sandbox.run('ip link add hosts up type bridge; ip address add 10.0.0.1/24 dev hosts');
    for (const [host, address] of Object.entries(ADDRESSES))
      await this.sandbox.run(`
        ip netns add ${host}
        ip link add ${host} up master hosts type veth peer name eth0 netns ${host}
        ip -n ${host} address add ${address}/24 dev eth0
        ip -n ${host} link set eth0 up
        ip -n ${host} link set lo up`);
  }

  async createBases(): Promise<void> {
    await this.sandbox.run(`
      ${this.buildah} from --name base scratch
      root=$(${this.buildah} mount base)
      ${copyDebian('$root')}
      chroot $root useradd --uid 1000 --create-home node
      ${this.buildah} config --env PATH=${PATH} base
      ${this.buildah} commit --rm --quiet base base
      ${this.buildah} tag base ${BASES.join(' ')}`);
  }

  /** The sandbox reaches no registry, so a build gets this machine's Go, and caches that have all packages. */
  async build(project: string, folder: string, npmCache: string): Promise<void> {
    const paths = await shell('go mod download && go env GOROOT GOMODCACHE GOCACHE', join(root, 'raftd'));
    const [go, modules, compiled] = paths.split('\n');
    const volumes = [
      `${npmCache}:/var/cache/npm`,
      `${go}:/usr/local/go:ro`,
      `${modules}:/root/go/pkg/mod:ro`,
      `${compiled}:/root/.cache/go-build`,
    ];
    const flags = `--pull-never ${volumes.map((volume) => `--volume ${volume}`).join(' ')}`;
    // Docker finds the second file by its name.
    const files = `--file ${folder}/Dockerfile --ignorefile ${folder}/Dockerfile.dockerignore`;
    await this.sandbox.run(`cd ${project}; ${this.buildah} build ${flags} ${files} --tag ${folder} .`);
  }
}

/** Runs an image's command as its user, with a volume at /data and a read-only /tmp. */
export class Container {
  readonly #engine: Engine;
  readonly #host: Host;
  readonly #image: string;
  readonly #flags: string;
  #ended: Promise<Result> | undefined;
  #result: Result | undefined;

  /** @param volumes further ones, as `source:target` */
  constructor(engine: Engine, host: Host, image: string, env: Variables, volumes: readonly string[] = []) {
    this.#engine = engine;
    this.#host = host;
    this.#image = image;
    this.#flags = [
      ...Object.entries(env).map(([name, value]) => `--env ${quoted(`${name}=${value}`)}`),
      ...[`${this.#volume}:/data`, `${this.#volume}-tmp:/tmp:ro`, ...volumes].map((volume) => `--volume ${volume}`),
    ].join(' ');
  }

  /** As in Docker, the new volume takes its owner and mode from the image's folder. */
  async create(): Promise<void> {
    const { sandbox, buildah } = this.#engine;
    const hosts = Object.entries(ADDRESSES).map(([host, address]) => `--add-host ${host}:${address}`);
    await sandbox.run(`
      ${buildah} from --pull-never --name ${this.#host} ${hosts.join(' ')} ${this.#image}
      cp -a $(${buildah} mount ${this.#host})/data ${this.#volume}
      mkdir -m 1777 ${this.#volume}-tmp`);
  }

  async start(): Promise<void> {
    const { sandbox, buildah } = this.#engine;
    const image = await sandbox.run(`${buildah} inspect --type image ${this.#image}`);
    const command = (JSON.parse(image) as { OCIv1: { config: { Cmd: string[] } } }).OCIv1.config.Cmd;
    this.#result = undefined;
    this.#ended = this.exec(command.map(quoted).join(' ')).then((result) => (this.#result = result));
    onTestFinished(async () => {
      if (this.#result === undefined) await this.kill('KILL');
    });
  }

  exec(command: string): Promise<Result> {
    const { sandbox, buildah } = this.#engine;
    const run = `${buildah} run ${this.#flags} ${this.#host} -- ${command}`;
    return sandbox.attempt(`nsenter --net=/run/netns/${this.#host} ${run}`);
  }

  /** Waits until a URL on the container's address answers, such as `:3000/health`. */
  async whenAnswers(portAndPath: string): Promise<void> {
    const ask = () => this.#engine.sandbox.attempt(`curl --fail --max-time 10 ${ADDRESSES[this.#host]}${portAndPath}`);
    await expect.poll(async () => this.#result !== undefined || (await ask()).code === 0, PATIENTLY).toBe(true);
    expect(this.#result).toBeUndefined();
  }

  /** Signals the command. After SIGKILL, its children die too, as they do with process 1. */
  async kill(signal: 'TERM' | 'KILL'): Promise<Result> {
    const list = `ps --no-headers -o pid,uid,args -p "$(ip netns pids ${this.#host} | xargs)"`;
    const processes = await this.#engine.sandbox.run(list);
    const wanted = signal === 'TERM' ? /^ *\d+(?= +1000 \S*node .*main\.ts)/gm : /^ *\d+(?= +1000 )/gm;
    await this.#engine.sandbox.attempt(`kill -${signal} ${processes.match(wanted)!.join(' ')}`);
    return this.#ended!;
  }

  get #volume(): string {
    return join(this.#engine.dir, this.#host);
  }
}
