// The process `skiff server --nodes`, which answers each line on its stdin with a line of JSON.
const { spawn } = require('node:child_process');
const { createInterface } = require('node:readline');
const { findProgram } = require('./program');

exports.Supervisor = class Supervisor {
  #child;
  #lines;
  #closed;
  #errors = '';
  #waiting = 0;

  /** @param {string[]} options */
  constructor(options) {
    const flags = ['--port', '0', '--print-json', '--stdin-commands', '--exit-with-parent', '--allow-faults'];
    const child = (this.#child = spawn(findProgram(), ['server', ...flags, ...options]));
    child.on('error', (error) => (this.#errors += error.message));
    child.stdin.on('error', () => {}); // reply() says why
    child.stderr.setEncoding('utf8').on('data', (text) => (this.#errors += text));
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    this.#closed = new Promise((resolve) => child.on('close', resolve));
  }

  /** @param {string} [command] */
  async reply(command) {
    if (command) this.#child.stdin.write(`${command}\n`);
    const line = await this.#wait(this.#lines.next());
    if (!line.done) return JSON.parse(line.value);
    await this.#wait(this.#closed);
    throw new Error(this.#errors.trim() || 'the cluster has stopped');
  }

  async stop() {
    this.#child.stdin.end();
    await this.#wait(this.#closed);
  }

  /**
   * The child keeps Node running only during a wait, so that a forgotten stop() does not hang the tests.
   * @template T
   * @param {Promise<T>} promise
   */
  async #wait(promise) {
    const handles = /** @type {{ ref(): void, unref(): void }[]} */ ([this.#child, ...this.#child.stdio]);
    if (this.#waiting++ === 0) handles.forEach((handle) => handle.ref());
    try {
      return await promise;
    } finally {
      if (--this.#waiting === 0) handles.forEach((handle) => handle.unref());
    }
  }
};
